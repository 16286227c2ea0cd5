/* list_change.c - see list_change.h. */
#include "lib/topology/list_change.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/xassert.h"
#include "lib/topology/group_id.h"
#include "lib/topology/rule.h"

/* ---- any server ------------------------------------------------------------------------------ */

void
list_change_find_self(struct votes_sh *v, const struct member_list *list)
{
    struct replica_role member[MEMBER_LIST_MOST];
    unsigned n = votes_split(list->text, member), place = votes_find(NULL, member, n, &v->own);
    if (list->named && place == 0 && atomic_load(&v->primary_token) == 0)
        v->own = (struct replica_role){0}; /* the list has another name for this replica now */
    atomic_store(&v->unlisted, v->own.host[0] && place == 0 && n != 0);
    if (v->own.host[0])
        atomic_store(&v->self, place);
}

/* INFO, errors and sentinels report this server's place in the stored list alone. */
void
list_change_note_self(struct votes_sh *v, const struct member_list *list, const struct elector *e,
    const struct replica_role *at)
{
    if (!e->counted || strcmp(e->asked, list->text) != 0)
        return;
    if (e->vote.self >= 0) {
        /* pair with the workers' loads in votes.c */
        atomic_store_explicit(&v->self, (uint64_t)e->vote.self + 1, memory_order_release);
        atomic_store_explicit(&v->unlisted, 0, memory_order_release);
        v->own = *at;
    } else if (e->unlisted) {
        atomic_store(&v->unlisted, 1);
    }
}

/* A first start is no change: a server with a new disk and an old file must not undo one. */
int64_t
list_change_note_desired(const struct votes_store *s, const char *text, int64_t wall_ms)
{
    uint64_t checksum = crc64(1, text, strlen(text));
    if (s->file->desired.checksum == checksum)
        return s->file->desired.since_ms;
    struct token_file f = *s->file;
    f.desired = (struct desired_members_stamp){checksum, f.desired.checksum ? wall_ms : 0};
    s->write(s->arg, &f);
    return f.desired.since_ms;
}

/* ---- the primary ----------------------------------------------------------------------------- */

/* The servers of the list in force, and then the others of quorum-members. */
struct servers {
    unsigned n;
    struct replica_role at[2 * MEMBER_LIST_MOST];
    unsigned in_force, desired, caught_up; /* bits */
    struct replica_role own;               /* the primary, by its name in quorum-members, if any */
};

static unsigned
bit_of(unsigned place)
{
    return 1u << place >> 1;
}

static unsigned
caught_up_replicas(const struct list_change_facts *f, const struct servers *all)
{
    unsigned set = 0;
    for (const struct replica_link *l = f->links->link; l < f->links->link + f->links->n; l++) {
        if (!replica_links_is_active(l, f->now_ms) || l->acked < f->since)
            continue;
        const struct replica_role at = votes_announced(l->host, l->port);
        set |= bit_of(votes_find(f->resolver, all->at, all->n, &at));
    }
    return set;
}

static void
collect_servers(const struct list_change_facts *f, const struct list_change *c, struct servers *all)
{
    struct replica_role desired_servers[MEMBER_LIST_MOST];
    unsigned listed = votes_split(f->list->text, all->at),
             n = votes_split(c->desired, desired_servers);
    all->n = listed;
    all->in_force = (1u << listed) - 1;
    all->desired = 0;
    for (unsigned i = 0; i < n; i++) {
        unsigned place = votes_find(f->resolver, all->at, listed, &desired_servers[i]);
        if (place == 0 || (all->desired & bit_of(place))) {
            all->at[all->n] = desired_servers[i];
            place = ++all->n;
        }
        all->desired |= bit_of(place);
    }
    unsigned self = votes_find(f->resolver, all->at, all->n, &c->own);
    unsigned named = votes_find(f->resolver, desired_servers, n, &c->own);
    all->own = named ? desired_servers[named - 1] : c->own;
    all->caught_up = caught_up_replicas(f, all) | bit_of(self);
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

static bool
announces_growth(const struct member_list *list)
{
    return list->version.step & MEMBERSHIP_GROWS;
}

static void
announce_growth(struct member_list *list, bool grows)
{
    if (announces_growth(list) != grows)
        list->version.step += MEMBERSHIP_GROWS;
}

static enum list_change_action
step_towards_desired(const struct list_change_facts *f, struct list_change *c)
{
    struct servers all;
    collect_servers(f, c, &all);
    unsigned next = membership_next(all.in_force, all.desired, all.caught_up, MEMBER_LIST_MOST);
    if ((next & ~all.in_force) && !announces_growth(f->list) && RULE(ONE_GROUP)) {
        announce_growth(&c->list, true);
        return LIST_CHANGE_ADOPT;
    }
    announce_growth(&c->list, all.desired & ~next);
    if (next == all.desired && (next & ~all.caught_up) == 0) { /* perhaps it only has other names */
        snprintf(c->list.text, sizeof c->list.text, "%s", c->desired);
        c->own = all.own;
    } else if (next == all.in_force || !write_servers(&all, next, c->list.text)) {
        write_servers(&all, all.desired & ~all.caught_up, c->missing);
        return LIST_CHANGE_WAIT;
    }
    c->list.named = votes_names(c->list.text, &c->own);
    return LIST_CHANGE_ADOPT;
}

/* A group that began under 0.5.0 gets its ID here. 0: not yet. */
static uint64_t
first_id(const struct votes_sh *v, const struct list_change_facts *f)
{
    unsigned reported = bit_of((unsigned)atomic_load(&v->self));
    uint64_t known = 0;
    for (const struct replica_link *l = f->links->link; l < f->links->link + f->links->n; l++) {
        if (l->member == 0 || !replica_links_is_active(l, f->now_ms))
            continue;
        reported |= bit_of(l->member);
        known = known ? known : l->group_id;
    }
    unsigned all = (1u << member_list_count(f->list->text)) - 1;
    return group_id_choose(known, reported == all, f->random);
}

static const char *
newest_desired(struct votes_sh *v, const struct list_change_facts *f)
{
    const struct desired_members *newest = f->desired;
    for (const struct replica_link *l = f->links->link; l < f->links->link + f->links->n; l++)
        if (replica_links_is_active(l, f->now_ms) && l->desired->text[0] &&
            membership_desired_wins(l->member != 0, l->desired->since_ms, newest->since_ms))
            newest = l->desired;
    /* A primary that was removed keeps its old quorum-members. That must not add it again when the
     * members with the new setting are absent, or have lost its timestamp with their disks. */
    if (newest == f->desired && atomic_load(&v->unlisted) && newest->since_ms < v->desired_ms &&
        votes_names(newest->text, &v->own))
        return f->list->text;
    v->desired_ms = newest->since_ms;
    return newest->text;
}

static void
draft_next(const struct votes_sh *v, const struct list_change_facts *f, struct list_change *c)
{
    c->own = v->own;
    c->list = *f->list;
    c->list.version.step++;
}

enum list_change_action
list_change_step(struct votes_sh *v, const struct list_change_facts *f, struct list_change *c)
{
    uint64_t primary_token = atomic_load(&v->primary_token);
    xassert(primary_token != 0);
    if (f->list->version.token !=
        primary_token) { /* it was upgraded in place, or had left the group */
        draft_next(v, f, c);
        c->list.version = (struct membership_version){.token = primary_token, .step = 1};
        c->list.named = !atomic_load(&v->unlisted);
        return LIST_CHANGE_ADOPT;
    }
    uint64_t id = f->list->id == 0 && f->has_lease ? first_id(v, f) : 0;
    if (id != 0) {
        draft_next(v, f, c);
        c->list.id = id;
        return LIST_CHANGE_ADOPT;
    }
    c->desired = newest_desired(v, f);
    /* Clearing MEMBERSHIP_GROWS is a step like any other, and waits for all members: each new list
     * closes their links, which hides their quorum-members. */
    if (strcmp(c->desired, f->list->text) == 0 && !announces_growth(f->list))
        return LIST_CHANGE_DONE;
    if (!f->has_lease)
        return LIST_CHANGE_REST;
    draft_next(v, f, c);
    return step_towards_desired(f, c);
}
