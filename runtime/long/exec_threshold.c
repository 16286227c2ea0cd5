/* exec_threshold.c - see exec_threshold.h. */
#include "runtime/long/exec_threshold.h"

#include <stdlib.h>

#ifdef KVSTASH_CRASH_POINTS
uint64_t exec_threshold_elements = EXEC_USUAL_ELEMENTS;

__attribute__((constructor)) static void
read_threshold(void)
{
    const char *text = getenv("KVSTASH_TEST_LONG");
    uint64_t elements = text ? strtoul(text, NULL, 10) : 0;
    if (elements > 0 && elements < EXEC_USUAL_ELEMENTS)
        exec_threshold_elements = elements;
}
#endif
