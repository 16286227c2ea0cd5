/* stored_group.c - see stored_group.h. */
#include "sentinel/groups/stored_group.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/host_port.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/identity.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/receipts.h"
#include "sentinel/peer.h"
#include "lib/topology/rule.h"

#define DIGITS 24
#define REPEAT_MS 1000  /* between attempts to update a server */
#define YOUNG_MS 30000  /* a new sentinel may not know servers that are down */
#define ANSWERS_MS 3000 /* servers are asked every second */
#define SILENT_MS 10000 /* after this much silence an etcd has given the group up */

/* ---- lists of addresses ---------------------------------------------------------------------- */

static bool
read_address(const char *text, struct endpoint *at, bool names)
{
    char host[ENDPOINT_HOST];
    const struct host_port word = host_port_split(text);
    if (!word.port || word.host_len == 0 || !host_port_copy_host(&word, host, sizeof host))
        return false;
    return endpoint_set(at, host, atoi(word.port), names) == ENDPOINT_OK;
}

/* Reads the next word of a text such as "10.0.0.1:7000 [::1]:7001", and advances *text. False:
 * there is none. */
static bool
next_word(const char **text, char word[ENDPOINT_TEXT])
{
    int n;
    if (sscanf(*text, " %269s%n", word, &n) != 1)
        return false;
    *text += n;
    return true;
}

static bool
next_address(const char **text, struct endpoint *at, bool names)
{
    char word[ENDPOINT_TEXT];
    if (!next_word(text, word))
        return false;
    if (!read_address(word, at, names))
        at->port = -1; /* matches no server */
    return true;
}

static bool
append(char text[STORED_GROUP_TEXT], const struct endpoint *at, bool names)
{
    char one[ENDPOINT_TEXT];
    size_t n = strlen(text);
    endpoint_text(at, names, one);
    if (n + strlen(one) + 2 > STORED_GROUP_TEXT)
        return false;
    snprintf(text + n, STORED_GROUP_TEXT - n, "%s%s", n ? " " : "", one);
    return true;
}

bool
stored_group_lists(const struct member *m, const struct member *other)
{
    struct endpoint at;
    for (const char *x = m->state.members;
         next_address(&x, &at, m->group->sentinel->settings.resolve);)
        if (endpoint_is_same(&at, &other->at))
            return true;
    return false;
}

unsigned
stored_group_count(const struct group *g)
{
    unsigned most = 0;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        struct endpoint at;
        unsigned n = 0;
        for (const char *x = m->state.members; next_address(&x, &at, false);)
            n++;
        most = n > most ? n : most;
    }
    return most;
}

/* ---- writing to the servers ------------------------------------------------------------------ */

/* Lists the primary, then its successors. A promoted server counts as the primary even before the
 * replicas are reconfigured. */
static bool
list_members(const struct group *g, char text[STORED_GROUP_TEXT])
{
    const struct member *primary = group_current_primary(g);
    bool names = g->sentinel->settings.resolve, all = append(text, &primary->at, names);
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        if (m != primary && (m->votes || member_is_in(g->record.members, m)))
            all = all && append(text, &m->at, names);
    }
    return all;
}

/* Lists the sentinels that run etcd's members. False: some are unknown. The text stays empty for an
 * external etcd, which is not lost together with sentinels. */
static bool
list_etcd_hosts(const struct sentinel *s, char text[STORED_GROUP_TEXT])
{
    const struct etcd_cluster *e = etcd_of(s);
    const json_t *m, *members = json_object_get(e->record, "members");
    struct endpoint own;
    size_t i;
    int port;
    char host[ENDPOINT_HOST];
    if (e->is_external)
        return true;
    if (!hello_own_address(s, host, &port))
        return false;
    endpoint_set(&own, host, port, false); /* its text alone is needed */
    json_array_foreach(members, i, m)
    {
        const char *id = json_string_value(json_object_get(m, "id"));
        const struct other_sentinel *o = id ? other_find(s, id) : NULL;
        bool is_own = id && strcmp(id, s->id) == 0;
        if ((!is_own && !o) || !append(text, is_own ? &own : &o->at, s->settings.resolve))
            return false;
    }
    return text[0] != '\0';
}

/* Lists the sentinels that watch the group, sorted by ID so that all write the same text. */
static void
list_sentinels(const struct group *g, char text[STORED_GROUP_TEXT])
{
    const struct sentinel *s = g->sentinel;
    struct endpoint own = {0};
    char host[ENDPOINT_HOST];
    int port;
    if (hello_own_address(s, host, &port))
        endpoint_set(&own, host, port, false);
    for (const char *last = "", *id; last; last = id) {
        const struct endpoint *at = &own;
        id = strcmp(s->id, last) > 0 ? s->id : NULL;
        for (const struct other_sentinel *o = s->others; o; o = o->next)
            if (strcmp(o->id, last) > 0 && (!id || strcmp(o->id, id) < 0)) {
                id = o->id;
                at = other_watches(o, g->name) ? &o->at : NULL;
            }
        if (id && at && at->host[0])
            append(text, at, s->settings.resolve);
    }
}

void
stored_group_etcd_at(const struct sentinel *s, char text[STORED_GROUP_TEXT])
{
    text[0] = '\0';
    if (!list_etcd_hosts(s, text))
        text[0] = '\0';
}

/* The live sentinel with the lowest ID updates the servers. */
static bool
should_update(const struct group *g)
{
    const struct sentinel *s = g->sentinel;
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        if (consensus_is_alive(s, o) && other_watches(o, g->name) && strcmp(o->id, s->id) < 0)
            return false;
    return true;
}

static void
update_servers(struct group *g)
{
    const struct etcd_cluster *e = etcd_of(g->sentinel);
    char members[STORED_GROUP_TEXT] = "", etcd_at[STORED_GROUP_TEXT] = "",
         sentinels[STORED_GROUP_TEXT] = "";
    const char *known_as = group_name_for_servers(g) ?: "";
    char leases_ms[DIGITS], receipts[RECEIPTS_TEXT];
    bool settled = group_votes(g) || (g->record.leases && g->renewal.revision);
    if (!settled || g->record.changing || !should_update(g) || !list_members(g, members) ||
        !list_etcd_hosts(g->sentinel, etcd_at))
        return;
    list_sentinels(g, sentinels);
    receipts_list(g, receipts);
    for (struct member *m = NULL; (m = member_next(g, m));) {
        struct server_state *o = &m->state;
        int64_t longest = lease_time_to_keep(m);
        const bool knows = strcmp(o->members, members) == 0 && strcmp(o->etcd_at, etcd_at) == 0 &&
            strcmp(o->known_as, known_as) == 0 && m->leases_ms == longest &&
            strcmp(o->sentinels, sentinels) == 0 && strcmp(m->receipts, receipts) == 0;
        if (!m->commands || !o->at_ms || !owner_has(m) || clock_ms() - o->reminded_ms < REPEAT_MS ||
            knows)
            continue;
        o->reminded_ms = clock_ms();
        snprintf(leases_ms, sizeof leases_ms, "%" PRId64, longest);
        peer_ask(m->commands, server_state_on_reply, m, "KVSTASH", "GROUP", e->identity, members,
            etcd_at, known_as, leases_ms, sentinels, receipts, NULL);
    }
}

/* ---- learning from the servers --------------------------------------------------------------- */

static bool
has_member(const struct group *g, const struct endpoint *at)
{
    return endpoint_is_same(at, &g->primary->at) || member_find(g, at);
}

/* This runs in each turn while the primary is down, and a failover must not wait for DNS. So it
 * resolves only the names of new servers. */
void
stored_group_add(struct group *g, const char *address)
{
    struct endpoint at = {0};
    const char *wrong;
    read_address(address, &at, false);
    if ((at.host[0] && has_member(g, &at)) ||
        !read_address(address, &at, g->sentinel->settings.resolve) || has_member(g, &at))
        return;
    struct member *m = member_add(g, at.host, at.port, &wrong);
    if (m)
        event_member(LOG_LEVEL_NOTICE, "+slave", m);
}

/* A primary's INFO lists its replicas, except those that are down. SENTINEL RESET forgets those. */
static void
find_members(struct group *g)
{
    const struct member *primary = group_current_primary(g);
    bool has_primary = !primary->down && (primary->reported == ROLE_PRIMARY || !primary->info_ms);
    bool settled = g->record.leases || group_votes(g);
    bool young = clock_ms() - g->sentinel->started_ms <= YOUNG_MS;
    if (has_primary && ((g->is_reset && RULE(FORGETS)) || (settled && !young)))
        return;
    for (char **x = g->record.others; x && *x; x++)
        stored_group_add(g, *x);
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        char word[ENDPOINT_TEXT];
        for (const char *x = m->is_kvstash ? m->state.members : ""; next_word(&x, word);)
            stored_group_add(g, word);
    }
}

/* Is the greeting for this group? Other groups may have the same name. So while the primary is up,
 * the greeting must also list one of the group's servers. */
static bool
greeting_matches(const struct group *g, char *const words[], int n)
{
    bool named = false, known = g->primary->down, has_primary = false;
    for (char *const *x = words; x < words + n; x++) {
        struct endpoint at;
        named = named || strcmp(*x, g->name) == 0;
        if (!read_address(*x, &at, g->sentinel->settings.resolve))
            continue;
        has_primary = has_primary || endpoint_is_same(&at, &g->primary->at);
        known = known || member_find(g, &at);
    }
    return has_primary || (named && known);
}

/* May the group know this process already, by an address that answers? */
static bool
may_be_known(const struct group *g, const char *run_id)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (!m->down && (!m->run_id[0] || strcmp(m->run_id, run_id) == 0))
            return true;
    return false;
}

/* Adds the sender, "10.0.0.4/6379/RUN-ID", which may have moved. */
static void
add_sender(struct group *g, const char *word)
{
    char ip[ENDPOINT_HOST], run_id[SENTINEL_ID + 1], address[ENDPOINT_TEXT];
    int port;
    if (sscanf(word, "%253[^/]/%d/%40s", ip, &port, run_id) != 3 || may_be_known(g, run_id))
        return;
    snprintf(address, sizeof address, "%s:%d", ip, port);
    stored_group_add(g, address);
}

void
stored_group_on_greeting(struct sentinel *s, char *const words[], int n)
{
    bool by_hand = !strchr(words[0], '/'); /* a server's list may be out of date */
    for (struct group *g = s->groups; g && !s->node; g = g->next) {
        if (!identity_admits_greeting(g, words, n) || !greeting_matches(g, words, n))
            continue;
        bool wants = !g->replicas || (by_hand && g->primary->down);
        for (int i = 0; i < n && wants; i++)
            stored_group_add(g, words[i]);
        add_sender(g, words[0]);
    }
}

void
stored_group_turn(struct sentinel *s)
{
    if (s->node || !consensus_is_fresh(s))
        return;
    for (struct group *g = s->groups; g; g = g->next) {
        find_members(g);
        update_servers(g);
    }
}

/* ---- is the old etcd gone? ------------------------------------------------------------------- */

/* The addresses of the sentinels that run this server's etcd. It may not have received them yet,
 * while another server has. */
static const char *
etcd_at(const struct member *m)
{
    const char *etcd = m->state.etcd;
    for (const struct member *x = NULL; (x = member_next(m->group, x));)
        if (x->state.etcd_at[0] && strcmp(x->state.etcd, etcd) == 0)
            return x->state.etcd_at;
    return "";
}

bool
stored_group_etcd_is_lost(const struct member *m)
{
    const struct sentinel *s = m->group->sentinel;
    struct endpoint at;
    unsigned ours = 0, all = 0;
    if (s->node || !m->state.etcd[0] || owner_has(m) || !RULE(LOST_ETCD))
        return false;
    for (const char *x = etcd_at(m); next_address(&x, &at, s->settings.resolve); all++)
        ours += consensus_is_alive_at(s, &at);
    return 2 * ours > all;
}

/* Does this sentinel know all servers that this one lists? */
static bool
sees_all(const struct member *m)
{
    const struct group *g = m->group;
    struct endpoint at;
    for (const char *x = m->state.members; next_address(&x, &at, g->sentinel->settings.resolve);)
        if (!has_member(g, &at))
            return false;
    return true;
}

bool
stored_group_is_silent(const struct group *g)
{
    bool named = false;
    if (g->sentinel->node || !RULE(SILENT_ETCD))
        return false;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        const struct server_state *o = &m->state;
        /* a server that waits for its role answers, although it is considered down */
        if (!m->is_kvstash || !o->at_ms || clock_ms() - o->at_ms > ANSWERS_MS ||
            (!owner_has(m) && (o->silent_ms < SILENT_MS || !sees_all(m))))
            return false;
        named |= o->members[0] != '\0';
    }
    return named;
}
