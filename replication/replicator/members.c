/* members.c - see members.h. */
#include "replication/replicator/members.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/address.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log.h"
#include "lib/base/rand.h"
#include "lib/base/xassert.h"
#include "replication/replicator/clerk.h"
#include "replication/replicator/follower.h"
#include "replication/replicator/hold.h"
#include "replication/replicator/leader.h"
#include "replication/replicator/replicator.h"

#define TELL_MS 5000 /* a leader that waits so long with the next step says for whom */

/* ---- names and addresses --------------------------------------------------------------------- */

static bool
is_written_alike(const struct replica_role *a, const struct replica_role *b)
{
    return a->port == b->port && strcasecmp(a->host, b->host) == 0;
}

static bool
resolves_to(struct replicator *r, const char *host, const char *ip)
{
    const char *address;
    if (address_is_ip(host))
        return strcmp(host, ip) == 0;
    if (clerk_find(r->clerk, host, &address) != CLERK_KNOWS)
        return false;
    while (*address && strcmp(address, ip) != 0)
        address += strlen(address) + 1;
    return *address != '\0';
}

/* Compares the first address of `host` with all of `other`. */
static bool
is_alias(struct replicator *r, const char *host, const char *other)
{
    char ip[REPLICA_HOST_MAX];
    const char *first = host;
    if (!address_is_ip(host) && clerk_find(r->clerk, host, &first) != CLERK_KNOWS)
        return false;
    snprintf(ip, sizeof ip, "%s", first);
    return resolves_to(r, other, ip);
}

unsigned
members_find(struct replicator *r, const struct replica_role member[], unsigned n,
    const struct replica_role *at)
{
    for (unsigned i = 0; i < n; i++)
        if (is_written_alike(&member[i], at))
            return i + 1;
    for (unsigned i = 0; i < n; i++)
        if (member[i].port == at->port &&
            (is_alias(r, at->host, member[i].host) || is_alias(r, member[i].host, at->host)))
            return i + 1;
    return 0;
}

/* ---- the list in force ----------------------------------------------------------------------- */

/* A leader may have been taken out of the list, or have another place in it. A candidate learns
 * its place by asking itself (candidate.c). */
static void
find_self(struct replicator *r, const struct replica_role member[], unsigned n)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    unsigned place = 0;
    const struct member_list *list = &r->members.list;
    if (list->named && !votes_names(list->text, &v->own) && atomic_load(&v->leads) == 0)
        v->own = (struct replica_role){0}; /* the list has another name for this follower now */
    if (!v->own.host[0]) {
        atomic_store(&v->unlisted, 0);
        return;
    }
    for (unsigned i = 0; i < n && place == 0; i++)
        if (is_written_alike(&v->own, &member[i]))
            place = i + 1;
    atomic_store(&v->unlisted, place == 0 && n != 0);
    atomic_store(&v->self, place);
    if (place == 0 && n != 0 && atomic_load(&v->leads) != 0)
        log_warning("this primary (%s:%u) is no longer in quorum-members, so each write needs one "
                    "more replica to acknowledge it; fail over to another server",
            v->own.host, v->own.port);
}

/* The list or write-quorum has changed. Followers are closed first: workers must not count their
 * acknowledgements by another list than the one that they were told. */
static void
apply_list(struct replicator *r)
{
    struct members *m = &r->members;
    struct replica_role member[VOTES_MEMBERS];
    votes_list(&r->engine, &m->list);
    unsigned n = votes_split(m->list.text, member);
    follower_close_all(r, "the list of members or write-quorum has changed");
    find_self(r, member, n);
    atomic_store(&r->engine.control->members, n);
    m->group = votes_group(&r->engine, m->list.text);
    m->since = replica_offset(r->sh);
    if (n != 0 && votes_quorum(&r->engine, n) > n)
        log_warning("write-quorum is more than the %u servers of quorum-members: this server "
                    "cannot serve clients as a primary",
            n);
}

static bool
is_same_list(const struct member_list *a, const struct member_list *b)
{
    return a->version.token == b->version.token && a->version.step == b->version.step &&
        a->id == b->id && a->named == b->named && strcmp(a->text, b->text) == 0;
}

bool
members_adopt(struct replicator *r, const struct member_list *list)
{
    const struct member_list *had = &r->members.list;
    xassert(list->version.token != 0 && list->text[0]);
    if (is_same_list(list, had))
        return true;
    if (!hold_list(r, list))
        return false;
    if (strcmp(list->text, had->text) != 0)
        log_notice("the voting members are now %s", list->text);
    apply_list(r);
    return true;
}

/* ---- the parameters -------------------------------------------------------------------------- */

/* True: quorum-members are not what this process saw last. */
static bool
read_wish(struct replicator *r)
{
    static const struct member_list none;
    struct members_wish *wish = &r->members.wish;
    char text[PARAM_TEXT_MAX];
    config_read_text(&r->engine, PARAM_QUORUM_MEMBERS, text);
    bool changed = strcmp(text, wish->text) != 0;
    memcpy(wish->text, text, sizeof wish->text);
    if (text[0])
        wish->since_ms = hold_wish(r, crc64(1, text, strlen(text)));
    else /* the server leaves its group: this is how the last one goes on alone */
        hold_list(r, &none);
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
    m->config = config; /* before the look: a later change is seen the next time */
    bool wishes = read_wish(r);
    votes_list(&r->engine, &list);
    bool regroups = votes_group(&r->engine, list.text) != m->group;
    if (regroups)
        apply_list(r);
    if ((wishes || regroups) && replica_role(r->sh).host[0])
        leader_follow(r->leader); /* the new link tells the wish */
}

void
members_open(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    if (atomic_load(&v->leads) == 0)
        v->own = (struct replica_role){0}; /* it may have another address since its last start */
    r->members.config = atomic_load(&r->engine.control->config.generation) + 1;
    read_wish(r);
    apply_list(r);
}

/* ---- the leader's steps ---------------------------------------------------------------------- */

/* The servers of the list in force, and then the others of the wish. */
struct servers {
    unsigned n;
    struct replica_role at[2 * VOTES_MEMBERS];
    unsigned in_force, wish, caught_up; /* bits */
    struct replica_role own;            /* the leader, as the wish names it, if it does */
};

static void
collect_servers(struct replicator *r, const char *wish, struct servers *all)
{
    const struct replica_role *own = &votes_shared(r->engine.control)->own;
    struct replica_role wished[VOTES_MEMBERS];
    unsigned listed = votes_split(r->members.list.text, all->at), n = votes_split(wish, wished);
    all->n = listed;
    all->in_force = (1u << listed) - 1;
    all->wish = 0;
    for (unsigned i = 0; i < n; i++) {
        unsigned place = members_find(r, all->at, listed, &wished[i]);
        if (place == 0 || (all->wish >> (place - 1) & 1)) {
            all->at[all->n] = wished[i];
            place = ++all->n;
        }
        all->wish |= 1u << (place - 1);
    }
    unsigned self = members_find(r, all->at, all->n, own), named = members_find(r, wished, n, own);
    all->own = named ? wished[named - 1] : *own;
    all->caught_up = follower_caught_up(r, all->at, all->n) | (self ? 1u << (self - 1) : 0);
}

/* False: the text has no room for them. */
static bool
write_servers(const struct servers *all, unsigned set, char text[MEMBER_LIST_TEXT])
{
    size_t n = 0;
    text[0] = '\0';
    for (unsigned i = 0; i < all->n && n < MEMBER_LIST_TEXT; i++)
        if (set >> i & 1)
            n += (size_t)snprintf(text + n, MEMBER_LIST_TEXT - n,
                strchr(all->at[i].host, ':') ? "%s[%s]:%u" : "%s%s:%u", n ? " " : "",
                all->at[i].host, all->at[i].port);
    return n < MEMBER_LIST_TEXT;
}

static void
tell_wait(struct members *m, const struct servers *all, const char *wish)
{
    char missing[MEMBER_LIST_TEXT];
    if (m->waits_ms == 0)
        m->waits_ms = clock_ms();
    if (m->told || clock_ms() - m->waits_ms < TELL_MS)
        return;
    m->told = true;
    write_servers(all, all->wish & ~all->caught_up, missing);
    if (missing[0])
        log_warning("the voting members will not change until %s replicates from this primary and "
                    "has caught up; the requested quorum-members are %s",
            missing, wish);
    else
        log_warning("cannot change the voting members: the list would be too long. Remove servers "
                    "from quorum-members before you add others");
}

static void
step_towards(struct replicator *r, const char *wish)
{
    struct members *m = &r->members;
    struct votes_sh *v = votes_shared(r->engine.control);
    struct member_list list = m->list;
    struct servers all;
    xassert(list.version.token != 0 && wish[0]);
    collect_servers(r, wish, &all);
    unsigned next = membership_next(all.in_force, all.wish, all.caught_up, VOTES_MEMBERS);
    const struct replica_role own = v->own;
    if (next == all.wish && (next & ~all.caught_up) == 0) { /* perhaps it only has other names */
        snprintf(list.text, sizeof list.text, "%s", wish);
        v->own = all.own;
    } else if (next == all.in_force || !write_servers(&all, next, list.text)) {
        tell_wait(m, &all, wish);
        return;
    }
    list.version.step++;
    list.named = votes_names(list.text, &v->own);
    if (!members_adopt(r, &list))
        v->own = own;
}

/* A group that began under 0.5.0 gets its ID here. */
static void
give_id(struct replicator *r)
{
    struct member_list list = r->members.list;
    unsigned self = 1u << atomic_load(&votes_shared(r->engine.control)->self) >> 1;
    bool all = (follower_staying(r, false) | self) == (1u << member_list_count(list.text)) - 1;
    list.id = group_id_choose(follower_group_id(r), all, rand_next(&(struct rand){0}));
    list.version.step++;
    if (list.id != 0)
        members_adopt(r, &list);
}

void
members_watch(struct replicator *r)
{
    struct members *m = &r->members;
    const struct votes_sh *v = votes_shared(r->engine.control);
    look_at_parameters(r);
    uint64_t leads = atomic_load(&v->leads);
    if (leads == 0 || !votes_on(&r->engine))
        return;
    if (m->list.version.token != leads) { /* it was upgraded in place, or had left the group */
        struct member_list list = m->list;
        list.version = (struct membership_version){.token = leads, .step = 1};
        list.named = !atomic_load(&v->unlisted);
        members_adopt(r, &list);
        return;
    }
    if (m->list.id == 0 && votes_has_lease(&r->engine))
        give_id(r);
    const struct members_wish wish = *follower_newest_wish(r, &m->wish);
    if (strcmp(wish.text, m->list.text) == 0) {
        m->waits_ms = 0;
        m->told = false;
    } else if (votes_has_lease(&r->engine)) {
        step_towards(r, wish.text);
    }
}
