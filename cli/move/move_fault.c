/* move_fault.c - see move_fault.h. */
#include "cli/move/move_fault.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli/interrupt.h"

bool
move_fail(struct move_fault *f, enum move_fault_kind kind, const char *format, ...)
{
    struct move_fault made = {.kind = kind};
    va_list ap;
    va_start(ap, format);
    vsnprintf(made.text, sizeof made.text, format, ap);
    va_end(ap);
    *f = made;
    return false;
}

bool
move_fail_as(struct move_fault *f, const char *sentence)
{
    static const char *const passing[] = {"Connection to ", "Could not connect to ", "LOADING ",
        "READONLY ", "MASTERDOWN ", "CLUSTERDOWN ", "MOVED ", "ASK ", "TRYAGAIN ", "BUSY ",
        "NOREPLICAS ", "NOMASTERLINK ", "UNBLOCKED ", "KVSTASH MOVE BEGIN", "Another client is ",
        "max number of clients"};
    enum move_fault_kind kind = MOVE_FAULT_FINAL;
    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++)
        if (strstr(sentence, passing[i]))
            kind = MOVE_FAULT_PASSING;
    return move_fail(f, kind, "%s", sentence);
}

bool
move_fail_for_memory(struct move_fault *f)
{
    return move_fail(f, MOVE_FAULT_FINAL, "out of memory");
}

bool
move_may_go_on(struct move_fault *f)
{
    return !interrupt_seen() || move_fail(f, MOVE_FAULT_FINAL, "interrupted");
}
