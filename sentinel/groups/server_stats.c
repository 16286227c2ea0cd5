/* server_stats.c - see server_stats.h. */
#include "sentinel/groups/server_stats.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"

#define OLD_PERIODS 2 /* of INFO */
/* The bytes of keepalives that a primary sends between two acknowledgements of a replica. A replica
 * that lacks no more, and has acknowledged within the last second, shows no lag, although the last
 * bytes may be a client's small write. */
#define KEEPALIVE_BYTES 512u

/* Finds this replica's line "slaveN:ip=...,port=...,state=...,offset=..."; NULL: there is none. */
static const char *
find_line(const struct member *replica, const char *info)
{
    for (const char *line = strstr(info, "\nslave"); line; line = strstr(line + 1, "\nslave")) {
        char host[ENDPOINT_HOST];
        int port;
        if (sscanf(line, "\nslave%*u:ip=%253[^,],port=%d", host, &port) == 2 &&
            port == replica->at.port && endpoint_is_host(&replica->at, host, false))
            return line;
    }
    return NULL;
}

bool
server_stats_lag(const struct member *replica, struct lag *lag)
{
    const struct member *primary = group_current_primary(replica->group);
    int64_t period = replica->group->sentinel->periods.info;
    uint64_t end = lines_number(primary->info, "master_repl_offset"), has, silent_s = 0;
    if (primary->down || clock_ms() - primary->info_ms > OLD_PERIODS * period || !primary->info)
        return false;
    const char *line = find_line(replica, primary->info);
    const char *state = line ? strstr(line, ",state=") : NULL;
    if (!state ||
        sscanf(state, ",state=%*[a-z_],offset=%" SCNu64 ",lag=%" SCNu64, &has, &silent_s) < 1)
        return false;
    if (silent_s <= 1 && end > has && end - has <= KEEPALIVE_BYTES)
        has = end;
    lag->copies = strncmp(state, ",state=online", strlen(",state=online")) != 0;
    lag->bytes = !lag->copies && end > has ? end - has : 0;
    return true;
}

bool
server_stats_lacks_login(const struct member *m)
{
    size_t len;
    const char *fault = lines_value(m->info, "quorum_fault", &len);
    return fault && strncmp(fault, "masterauth", strlen("masterauth")) == 0; /* replica_info.c */
}

bool
server_stats_fault(const struct member *m, char text[FAULT_TEXT])
{
    char said[REFUSAL_TEXT];
    bool barred = m->locked_out || strncmp(m->refusal, "NOAUTH", strlen("NOAUTH")) == 0;
    lines_copy(m->info, "quorum_fault", said, sizeof said);
    const char *error = m->refusal[0] ? m->refusal : m->denial;
    if (!m->commands || (!barred && !error[0] && !server_stats_lacks_login(m)))
        return false;
    if (barred && m->group->sentinel->settings.is_member)
        snprintf(text, FAULT_TEXT,
            "rejects this sentinel's password: give all members the same requirepass and "
            "masterauth");
    else if (barred)
        snprintf(text, FAULT_TEXT,
            "rejects this sentinel's password: change it on the server, or run SENTINEL SET %s "
            "auth-pass PASSWORD",
            m->group->name);
    else
        snprintf(text, FAULT_TEXT, "answers %s", error[0] ? error : said);
    return true;
}

void
server_stats_silence(const struct member *m, char text[FAULT_TEXT])
{
    text[0] = '\0';
    if (m->lost[0])
        snprintf(text, FAULT_TEXT, " (%s)", m->lost);
}

uint64_t
server_stats_lost_writes(const struct member *m)
{
    return lines_number(m->info, "lost_writes");
}
