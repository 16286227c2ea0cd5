/* groups_etcd_cluster.c - simulates how sentinels create, join and leave etcd clusters; it stands
 * in for sentinel/etcd (see groups.h).
 *
 * An etcd cluster has up to three members, each on a sentinel's disk. It answers a sentinel that
 * reaches a majority of them, and its data are gone when a majority is lost. A sentinel without a
 * cluster joins that of the others, or creates one. When two clusters meet, the one that manages
 * servers stays. Sentinels do not join a cluster that has been silent for long, and leave it for
 * one that answers.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/owner.h"
#include "sentinel/need.h"
#include "tests/play/etcd.h"
#include "tests/play/groups.h"

#define CLUSTERS_MAX 4096u
#define QUIET_MS 3000 /* a sentinel looks for others this long before it creates a cluster */
#define GROWS_MS 1000
#define BROKEN_MS 10000 /* a cluster that is silent for this long may be lost */
#define PLACES 3u       /* members of an etcd cluster, at most */

struct place {
    int sentinel;
    unsigned disk; /* the number of that sentinel's disk */
};

struct simulated_cluster {
    struct place place[PLACES];
    unsigned places;
    struct etcd *etcd;
};

bool etcd_is_external;
int64_t etcd_delay_ms;
static struct simulated_cluster *clusters[CLUSTERS_MAX];
static unsigned founded;
static unsigned disk[SENTINELS], life[SENTINELS];
static struct store store[SENTINELS];
static int64_t worked[SENTINELS];           /* when each sentinel's etcd last answered */
static struct etcd_cluster file[SENTINELS]; /* the fields that owner.c keeps in engine.json */

void
etcd_clusters_begin(void)
{
    founded = 0;
    etcd_delay_ms = 0;
}

void
etcd_lose_member(int sentinel)
{
    disk[sentinel]++;
    file[sentinel] = (struct etcd_cluster){0};
}

void
etcd_cluster_save(struct etcd_cluster *e)
{
    for (int i = 0; i < SENTINELS; i++)
        if (sentinels[i].etcd == e) {
            memcpy(file[i].left, e->left, sizeof e->left);
            memcpy(file[i].lost, e->identity[0] ? e->identity : e->lost, sizeof e->lost);
        }
}

static bool
is_there(const struct place *p)
{
    return sentinel_runs[p->sentinel] && p->disk == disk[p->sentinel];
}

static bool
works(const struct simulated_cluster *e, int from)
{
    unsigned n = 0;
    for (unsigned i = 0; i < e->places; i++)
        n += is_there(&e->place[i]) && play_reaches(from, e->place[i].sentinel);
    return n > e->places / 2 || e->places == 0;
}

bool
etcd_works(int sentinel)
{
    const struct etcd_cluster *e = sentinels[sentinel].etcd;
    return e && e->store && works(clusters[e->store->which], sentinel);
}

int64_t
store_delay(const struct store *s)
{
    (void)s;
    return etcd_delay_ms * MS + play_between(MS / 2, 6 * MS);
}

bool
store_works(const struct store *s)
{
    return works(clusters[s->which], s->from);
}

bool
store_is_used(const struct store *s)
{
    return s->life == life[s->from];
}

/* ---- etcd membership (sentinel/etcd/etcd_cluster.h) ------------------------------------------ */

struct etcd_cluster *
etcd_of(const struct sentinel *s)
{
    return s->etcd;
}

struct store *
etcd_store(const struct sentinel *s)
{
    return s->etcd->store;
}

static int
number(const struct sentinel *s)
{
    return (int)(s - sentinels);
}

/* Returns the cluster that has a member on the sentinel's disk, or CLUSTERS_MAX if none has. */
static unsigned
own_cluster(int sentinel)
{
    for (unsigned e = founded; e-- > 0;)
        for (unsigned i = 0; i < clusters[e]->places; i++)
            if (clusters[e]->place[i].sentinel == sentinel &&
                clusters[e]->place[i].disk == disk[sentinel])
                return e;
    return CLUSTERS_MAX;
}

static void
use(struct sentinel *s, unsigned which)
{
    int i = number(s);
    store[i] = (struct store){
        .etcd = clusters[which]->etcd, .from = i, .life = life[i], .which = which};
    s->etcd->store = &store[i];
}

/* Returns the new cluster's index. */
static unsigned
add_cluster(unsigned places)
{
    if (founded == CLUSTERS_MAX)
        abort();
    struct simulated_cluster *e = clusters[founded] = need(sizeof *e);
    e->etcd = etcd_create();
    e->places = places;
    return founded++;
}

void
etcd_cluster_open(struct sentinel *s)
{
    life[number(s)]++;
    s->etcd = need(sizeof *s->etcd);
    *s->etcd = file[number(s)];
    s->etcd->since_ms = clock_ms();
    s->etcd->is_external = etcd_is_external;
    worked[number(s)] = play_now;
    if (etcd_is_external)
        use(s, founded ? 0 : add_cluster(0));
    else if (own_cluster(number(s)) != CLUSTERS_MAX)
        use(s, own_cluster(number(s)));
}

void
etcd_cluster_close(struct sentinel *s)
{
    life[number(s)]++;
    json_decref(s->etcd->record);
    free(s->etcd);
    s->etcd = NULL;
}

static void
create_cluster(struct sentinel *s)
{
    unsigned which = add_cluster(1);
    clusters[which]->place[0] = (struct place){number(s), disk[number(s)]};
    use(s, which);
}

/* Would this sentinel's etcd cluster lose its majority without it? */
static bool
ends_with(int sentinel)
{
    unsigned which = sentinels[sentinel].etcd->store->which;
    return own_cluster(sentinel) == which && clusters[which]->places <= 2;
}

/* Has this sentinel's etcd cluster been silent for long? */
static bool
is_broken(int sentinel)
{
    return play_now - worked[sentinel] > BROKEN_MS * MS;
}

/* Does this sentinel advertise its etcd cluster? It must not if it neither runs a member nor gets
 * answers, or sentinels would pass on a lost cluster for ever. */
static bool
advertises(int sentinel)
{
    const struct etcd_cluster *e = sentinels[sentinel].etcd;
    return e->store && !is_broken(sentinel) &&
        (etcd_works(sentinel) || own_cluster(sentinel) == e->store->which);
}

/* When these two clusters meet, is `other` the one that stays? */
static bool
is_better(const struct etcd_cluster *other, const struct etcd_cluster *own)
{
    const struct simulated_cluster *a = clusters[other->store->which],
                                   *b = clusters[own->store->which];
    if (other->owns != own->owns)
        return other->owns;
    return a->places != b->places ? a->places > b->places : other->store->which < own->store->which;
}

static void
leave(struct sentinel *s)
{
    owner_leave(s, ends_with(number(s)));
    etcd_lose_member(number(s));
    etcd_cluster_save(s->etcd);
    consensus_restart(s);
}

/* Leaves the current cluster for a better one, or joins the first that it finds. Returns whether it
 * reaches a sentinel with a lower index, which is to create a cluster first. */
static bool
look_at_others(struct sentinel *s)
{
    bool waits = false;
    for (int i = 0; i < SENTINELS; i++) {
        const struct etcd_cluster *other = sentinels[i].etcd;
        if (!sentinel_runs[i] || i == number(s) || !play_reaches(number(s), i))
            continue;
        waits |= i < number(s);
        if (!advertises(i) || (s->etcd->store && other->store->which == s->etcd->store->which))
            continue;
        if (s->etcd->store && !is_broken(number(s)) && !is_better(other, s->etcd))
            continue;
        if (s->etcd->store)
            leave(s);
        use(s, other->store->which);
        worked[number(s)] = play_now;
    }
    return waits;
}

/* Does a reachable sentinel have no etcd cluster? */
static bool
is_wanted(int from)
{
    for (int i = 0; i < SENTINELS; i++)
        if (sentinel_runs[i] && !sentinels[i].etcd->store && play_reaches(from, i))
            return true;
    return false;
}

/* Leaves a cluster that has been silent for long. A sentinel that runs a member of it does so only
 * when another sentinel needs a cluster. */
static void
give_up(struct sentinel *s)
{
    int i = number(s);
    if (!s->etcd->store || !is_broken(i) || (own_cluster(i) == store[i].which && !is_wanted(i)))
        return;
    leave(s);
    s->etcd->store = NULL;
    s->etcd->since_ms = clock_ms();
}

/* Adds this sentinel as a member if the cluster has fewer than three. A sentinel that has lost its
 * disk replaces its old member. A new sentinel replaces a member that is down. */
static void
grow(struct sentinel *s)
{
    struct simulated_cluster *e = clusters[s->etcd->store->which];
    struct place own = {number(s), disk[number(s)]};
    unsigned i = 0;
    if (!works(e, own.sentinel) || clock_ms() - s->etcd->since_ms < GROWS_MS)
        return;
    while (i < e->places && e->place[i].sentinel != own.sentinel)
        i++;
    if (i == PLACES)
        for (i = 0; i < PLACES && is_there(&e->place[i]); i++)
            ;
    if (i == PLACES)
        return;
    e->place[i] = own;
    e->places += i == e->places;
}

/* Builds the member list that the etcd key `engine` would hold. */
static void
record_members(struct etcd_cluster *x)
{
    const struct simulated_cluster *e = clusters[x->store->which];
    json_t *list = needed(json_array());
    for (unsigned i = 0; i < e->places; i++)
        json_array_append_new(
            list, needed(json_pack("{s:s}", "id", sentinels[e->place[i].sentinel].id)));
    json_decref(x->record);
    x->record = needed(json_pack("{s:o}", "members", list));
}

void
etcd_cluster_turn(struct sentinel *s)
{
    if (etcd_is_external)
        return;
    bool waits = look_at_others(s);
    if (!s->etcd->store || etcd_works(number(s)))
        worked[number(s)] = play_now;
    give_up(s);
    if (!s->etcd->store && !waits && clock_ms() - s->etcd->since_ms > QUIET_MS)
        create_cluster(s);
    if (!s->etcd->store)
        return;
    grow(s);
    record_members(s->etcd);
}

void
etcd_discovery_add(struct sentinel *s, const char *id, const char *ip, int port)
{
    (void)s;
    (void)id;
    (void)ip;
    (void)port; /* simulated sentinels need no discovery */
}

void
etcd_members_set_record(struct sentinel *s, const json_t *value, int64_t revision)
{
    (void)s;
    (void)value;
    (void)revision; /* no play writes this key */
}

json_t *
advert_build(const struct sentinel *s)
{
    (void)s;
    return needed(json_object());
}

void
advert_add_uptime(const struct sentinel *s, json_t *heartbeat)
{
    (void)s;
    (void)heartbeat;
}

void
advert_read(struct other_sentinel *o, const json_t *value)
{
    (void)o;
    (void)value;
}

void
advert_check_own(const struct sentinel *s, const json_t *value)
{
    (void)s;
    (void)value;
}

void
advert_duplicate_id(const struct sentinel *s, const char *ip, int port)
{
    (void)s;
    (void)ip;
    (void)port;
}
