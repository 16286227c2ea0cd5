/* event_class.c - the letters of notify-keyspace-events (see event_class.h). */
#include "runtime/config/event_class.h"

#include <string.h>

static const char letters[] = "g$lshzxetdnmKEocaSTIV"; /* of each bit */
static const char shown[] = "g$lshzxetdanocKEmSTIV";   /* the order of the usual form */

bool
events_parse(const char *text, size_t n, int64_t *events)
{
    *events = 0;
    for (size_t i = 0; i < n; i++) {
        const char *at = text[i] ? strchr(letters, text[i]) : NULL;
        if (!at && text[i] != 'A')
            return false;
        *events |= at ? 1 << (at - letters) : KEYSPACE_ALL;
    }
    /* The ten older classes together have always been shown and stored as A. */
    if (((*events | KEYSPACE_ARRAY) & KEYSPACE_ALL) == KEYSPACE_ALL)
        *events |= KEYSPACE_ARRAY;
    return true;
}

void
events_format(int64_t events, char text[EVENTS_TEXT_MAX])
{
    bool all = (events & KEYSPACE_ALL) == KEYSPACE_ALL;
    if (all) /* 'n' stays, unlike in Redis before 8.12: upgrades and CONFIG REWRITE store this text */
        events &= ~(int64_t)KEYSPACE_ALL;
    char *to = text;
    if (all)
        *to++ = 'A';
    for (const char *letter = shown; *letter; letter++)
        if (events >> (strchr(letters, *letter) - letters) & 1)
            *to++ = *letter;
    *to = '\0';
}
