/* build_name.c - the names under which an import builds keys by commands (see build_name.h). */
#include "cli/transfer/build_name.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/keyslot.h"

/* Tries numbers until each slot has one: some 170,000, in a few milliseconds. */
static void
find_tags(struct build_names *names)
{
    char digits[16];
    unsigned missing = BUILD_NAME_SLOTS;
    for (uint32_t number = 1; missing > 0; number++) {
        int n = snprintf(digits, sizeof digits, "%" PRIu32, number);
        uint32_t *tag = &names->tag[keyslot_of(digits, (size_t)n)];
        missing -= *tag == 0;
        *tag = *tag == 0 ? number : *tag;
    }
}

void
build_name(struct build_names *names, uint64_t fingerprint, uint64_t place, const char *key, size_t n, char name[BUILD_NAME_MAX])
{
    if (names->tag[0] == 0)
        find_tags(names);
    snprintf(name, BUILD_NAME_MAX, "kvstash-import:%016" PRIx64 ":%" PRIu64 ":{%" PRIu32 "}", fingerprint, place, names->tag[keyslot_of(key, n)]);
}
