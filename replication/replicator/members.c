/* members.c - see members.h. */
#include "replication/replicator/members.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/address.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/rand.h"
#include "lib/base/xassert.h"
#include "replication/replicator/helper.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/token_store.h"
#include "replication/replicator/upstream.h"
#include "replication/replicator/replicator.h"
#include "lib/topology/list_change.h"

#define WARN_MS 5000 /* a primary that waits this long for the next step logs the reason */

/* ---- names and addresses --------------------------------------------------------------------- */

static bool
resolves_to(struct replicator *r, const char *host, const char *ip)
{
    const char *address;
    if (address_is_ip(host))
        return strcmp(host, ip) == 0;
    if (helper_resolve(r->helper, host, &address) != HELPER_RESOLVED)
        return false;
    while (*address && strcmp(address, ip) != 0)
        address += strlen(address) + 1;
    return *address != '\0';
}

/* Compares the first address of `host` with all of `other`. */
static bool
is_alias(void *replicator, const char *host, const char *other)
{
    struct replicator *r = replicator;
    char ip[REPLICA_HOST_MAX];
    const char *first = host;
    if (!address_is_ip(host) && helper_resolve(r->helper, host, &first) != HELPER_RESOLVED)
        return false;
    snprintf(ip, sizeof ip, "%s", first);
    return resolves_to(r, other, ip);
}

unsigned
members_find(struct replicator *r, const char *host, uint32_t port)
{
    struct replica_role member[VOTES_MEMBERS], at = votes_announced(host, port);
    unsigned n = votes_split(r->members.list.text, member);
    return votes_find(&(struct votes_resolver){is_alias, r}, member, n, &at);
}

/* ---- the current list ------------------------------------------------------------------------ */

/* Applies a new list or write-quorum. It disconnects the replicas first: workers must count their
 * acknowledgements only under the list that those replicas received. */
static void
apply_list(struct replicator *r)
{
    struct members *m = &r->members;
    struct votes_sh *v = votes_shared(r->engine.control);
    votes_list(&r->engine, &m->list);
    unsigned n = member_list_count(m->list.text);
    downstream_close_all(r, "the list of members or write-quorum has changed");
    list_change_find_self(v, &m->list);
    if (atomic_load(&v->unlisted) && atomic_load(&v->primary_token) != 0)
        log_warning("this primary (%s:%u) is no longer in quorum-members, so each write needs one "
                    "more replica to acknowledge it; fail over to another server",
            v->own.host, v->own.port);
    atomic_store(&r->engine.control->members, n);
    m->group = votes_group(&r->engine, m->list.text);
    m->since = replica_offset(r->sh);
    if (n != 0 && votes_quorum(&r->engine, n) > n)
        log_warning("write-quorum is more than the %u servers of quorum-members: this server "
                    "cannot serve clients as a primary",
            n);
}

bool
members_adopt(struct replicator *r, const struct member_list *list)
{
    const struct member_list *had = &r->members.list;
    xassert(list->version.token != 0 && list->text[0]);
    if (member_list_is_same(list, had))
        return true;
    if (!token_store_save_list(r, list))
        return false;
    if (strcmp(list->text, had->text) != 0)
        log_notice("the voting members are now %s", list->text);
    apply_list(r);
    return true;
}

/* ---- the parameters -------------------------------------------------------------------------- */

/* True: quorum-members has changed since this process last read it. */
static bool
read_desired(struct replicator *r)
{
    static const struct member_list none;
    struct desired_members *desired = &r->members.desired;
    char text[PARAM_TEXT_MAX];
    config_read_text(&r->engine, PARAM_QUORUM_MEMBERS, text);
    bool changed = strcmp(text, desired->text) != 0;
    memcpy(desired->text, text, sizeof desired->text);
    const struct votes_store s = token_store_handle(r);
    if (text[0]) /* a file that cannot be read must not be replaced */
        desired->since_ms = r->has_token ? list_change_note_desired(&s, text, clock_wall_ms()) : 0;
    else /* the server leaves its group: this is how the last one goes on alone */
        token_store_save_list(r, &none);
    return changed;
}

static void
look_at_parameters(struct replicator *r)
{
    struct members *m = &r->members;
    struct member_list list;
    uint64_t config = atomic_load(&r->engine.control->config.generation) + 1;
    if (config == m->config)
        return;
    m->config = config; /* first, so that the next call sees a later change */
    bool has_changed = read_desired(r);
    votes_list(&r->engine, &list);
    bool regroups = votes_group(&r->engine, list.text) != m->group;
    if (regroups)
        apply_list(r);
    if ((has_changed || regroups) && replica_role(r->sh).host[0])
        upstream_reconnect(r->upstream); /* the new link sends quorum-members */
}

void
members_open(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    if (atomic_load(&v->primary_token) == 0)
        v->own = (struct replica_role){0}; /* it may have another address since its last start */
    r->members.config = atomic_load(&r->engine.control->config.generation) + 1;
    read_desired(r);
    apply_list(r);
}

/* ---- the primary's steps --------------------------------------------------------------------- */

static void
log_wait(struct members *m, const char *missing, const char *desired)
{
    if (m->waits_ms == 0)
        m->waits_ms = clock_ms();
    if (m->told || clock_ms() - m->waits_ms < WARN_MS)
        return;
    m->told = true;
    if (missing[0])
        log_warning("the voting members will not change until %s replicates from this primary and "
                    "has caught up; the requested quorum-members are %s",
            missing, desired);
    else
        log_warning("cannot change the voting members: the list would be too long. Remove servers "
                    "from quorum-members before you add others");
}

void
members_watch(struct replicator *r)
{
    struct members *m = &r->members;
    struct votes_sh *v = votes_shared(r->engine.control);
    struct replica_links links;
    struct list_change change;
    look_at_parameters(r);
    if (atomic_load(&v->primary_token) == 0 || !votes_on(&r->engine))
        return;
    downstream_links(r, &links);
    const struct replica_role own = v->own;
    const struct list_change_facts f = {.now_ms = clock_ms(),
        .has_lease = votes_has_lease(&r->engine),
        .random = m->list.id ? 0 : rand_next(&(struct rand){0}),
        .list = &m->list,
        .since = m->since,
        .desired = &m->desired,
        .links = &links,
        .resolver = &(struct votes_resolver){is_alias, r}};
    switch (list_change_step(v, &f, &change)) {
    case LIST_CHANGE_DONE:
        m->waits_ms = 0;
        m->told = false;
        break;
    case LIST_CHANGE_REST:
        break;
    case LIST_CHANGE_WAIT:
        log_wait(m, change.missing, change.desired);
        break;
    case LIST_CHANGE_ADOPT:
        v->own = change.own;
        if (!members_adopt(r, &change.list))
            v->own = own;
        break;
    }
}
