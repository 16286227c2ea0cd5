/* told.c - see told.h. */
#include "sentinel/groups/told.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"

#define OLD_PERIODS 2 /* of INFO */
/* Signs of life that a leader sends from one acknowledgement of a follower to the next, in bytes. A follower that
 * lacks no more, and has acknowledged something a second ago, is shown without a lag, though the last bytes may
 * be a client's small write. */
#define SIGNS_OF_LIFE 512u

/* The line "slaveN:ip=...,port=...,state=...,offset=..." of this follower; NULL: there is none. */
static const char *
find_line(const struct member *follower, const char *info)
{
    for (const char *line = strstr(info, "\nslave"); line; line = strstr(line + 1, "\nslave")) {
        char host[ENDPOINT_HOST];
        int port;
        if (sscanf(line, "\nslave%*u:ip=%253[^,],port=%d", host, &port) == 2 &&
            port == follower->at.port && endpoint_is_host(&follower->at, host, false))
            return line;
    }
    return NULL;
}

bool
told_lag(const struct member *follower, struct lag *lag)
{
    const struct member *leader = group_leading(follower->group);
    int64_t period = follower->group->sentinel->periods.info;
    uint64_t end = lines_number(leader->info, "master_repl_offset"), has, silent_s = 0;
    if (leader->down || clock_ms() - leader->info_ms > OLD_PERIODS * period || !leader->info)
        return false;
    const char *line = find_line(follower, leader->info);
    const char *state = line ? strstr(line, ",state=") : NULL;
    if (!state ||
        sscanf(state, ",state=%*[a-z_],offset=%" SCNu64 ",lag=%" SCNu64, &has, &silent_s) < 1)
        return false;
    if (silent_s <= 1 && end > has && end - has <= SIGNS_OF_LIFE)
        has = end;
    lag->copies = strncmp(state, ",state=online", strlen(",state=online")) != 0;
    lag->bytes = !lag->copies && end > has ? end - has : 0;
    return true;
}

bool
told_lacks_login(const struct member *m)
{
    size_t len;
    const char *fault = lines_value(m->info, "quorum_fault", &len);
    return fault && strncmp(fault, "masterauth", strlen("masterauth")) == 0; /* replica_info.c */
}

bool
told_fault(const struct member *m, char text[FAULT_TEXT])
{
    char said[REFUSAL_TEXT];
    bool barred = m->locked_out || strncmp(m->refusal, "NOAUTH", strlen("NOAUTH")) == 0;
    lines_copy(m->info, "quorum_fault", said, sizeof said);
    if (!m->commands || (!barred && !m->refusal[0] && !told_lacks_login(m)))
        return false;
    if (barred)
        snprintf(text, FAULT_TEXT,
            "rejects this sentinel's password: change it on the server, or run SENTINEL SET %s "
            "auth-pass PASSWORD",
            m->group->name);
    else
        snprintf(text, FAULT_TEXT, "answers %s", m->refusal[0] ? m->refusal : said);
    return true;
}

void
told_silence(const struct member *m, char text[FAULT_TEXT])
{
    text[0] = '\0';
    if (m->lost[0])
        snprintf(text, FAULT_TEXT, " (%s)", m->lost);
}

uint64_t
told_lost(const struct member *m)
{
    return lines_number(m->info, "lost_writes");
}
