/* shm_false_alarm.h - lets a test plant a bug that marks sound data as damaged.
 *
 * A build with --enable-crash-points finds a fault at the place that the environment variable
 * KVTEST_FALSE_ALARM names. Other builds ignore it.
 */
#ifndef KVSTASH_SHM_FALSE_ALARM_H
#define KVSTASH_SHM_FALSE_ALARM_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define SHM_FALSE_ALARM "a test has planted a false alarm"

/* place: "tree" or "value" in the check, or "walk". */
static inline bool
shm_false_alarm(const char *place)
{
#ifdef KVSTASH_CRASH_POINTS
    static const char *planted;
    if (!planted)
        planted = secure_getenv("KVTEST_FALSE_ALARM");
    if (!planted)
        planted = "";
    return planted[0] && strcmp(planted, place) == 0;
#else
    (void)place;
    return false;
#endif
}

#endif
