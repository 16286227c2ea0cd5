/* event_class.c - the letters of notify-keyspace-events (see event_class.h). */
#include "runtime/server/event_class.h"

#include <string.h>

#define ALL_CLASSES 0x3FF /* 'A': all but n and m */

/* Of each bit; the usual form shows them in this order. */
static const char letters[] = "g$lshzxetdnmKE";

bool
events_parse(const char *text, size_t n, int64_t *events)
{
    *events = 0;
    for (size_t i = 0; i < n; i++) {
        const char *at = text[i] ? strchr(letters, text[i]) : NULL;
        if (!at && text[i] != 'A')
            return false;
        *events |= at ? 1 << (at - letters) : ALL_CLASSES;
    }
    return true;
}

void
events_format(int64_t events, char text[EVENTS_TEXT_MAX])
{
    bool all = (events & ALL_CLASSES) == ALL_CLASSES;
    if (all) /* Redis shows no 'n' then either */
        events &= ~(int64_t)(ALL_CLASSES | KEYSPACE_NEW);
    char *to = text;
    if (all)
        *to++ = 'A';
    for (int64_t bit = 1, i = 0; letters[i]; bit <<= 1, i++)
        if ((events & bit) && bit != KEYSPACE_MISS)
            *to++ = letters[i];
    if (events & KEYSPACE_MISS)
        *to++ = 'm';
    *to = '\0';
}
