/* subscriptions.c - links channels and sessions, and updates the counts in the region (see
 * subscriptions.h).
 *
 * A struct subscription links both ways. One hash table finds it by channel and session, and
 * another finds a channel by name. So nothing searches a client's hundred thousand channels, or a
 * channel's clients.
 *
 * A command changes `wanted` of its channels, commits the counts to the region, delivers earlier
 * mail, and then links or unlinks. If the commit fails, it restores `wanted`, and runs again later.
 */
#include "runtime/clients/subscriptions.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/acl/acl_check.h"
#include "lib/base/glob.h"
#include "lib/base/hash_table.h"
#include "lib/resp/resp_write.h"
#include "runtime/connections/conn_mark.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/index/shm_table.h"

#define MEND_STEPS 8 /* of a cron */

struct topic {
    struct hash_table_node node;
    enum channels_kind kind;
    uint32_t wanted;            /* clients, including pending changes */
    uint32_t told;              /* the count that the region has */
    struct topic *next_changed; /* the list of topics to update in the region */
    bool changed;
    struct subscription *first, *last;
    struct topic *prev, *next; /* patterns, in the order in which they came */
    size_t len;
    char name[];
};

struct subscription {
    struct hash_table_node node;
    struct topic *topic;
    struct session *session;
    struct subscription *prev, *next;         /* of the topic */
    struct subscription *own_prev, *own_next; /* of the session */
    bool linked;                              /* it gets messages */
    bool leaving;
};

struct subscriptions {
    struct hash_table topics, subscriptions;
    struct topic *changed;
    struct topic *first_pattern, *last_pattern;
    struct channels_place mended;
    bool resumes; /* a takeover is under way: the region gets no updates */
};

static bool
are_permitted(const struct session *s, const struct acl_user *u)
{
    for (unsigned kind = 0; kind < SESSION_KINDS; kind++)
        for (const struct subscription *own = s->listens[kind].first; own; own = own->own_next)
            if (!acl_check_channel(u, own->topic->name, own->topic->len, kind == CHANNELS_PATTERNS))
                return false;
    return true;
}

const struct part part_subscriptions = {.name = "subscriptions",
    .session = sizeof(size_t), /* bytes of its names */
    .regular = subscriptions_cron,
    .close = subscriptions_close,
    .session_memory = subscriptions_bytes,
    .session_reset = subscriptions_end,
    .session_permitted = are_permitted,
    .session_end = subscriptions_end};

size_t
subscriptions_bytes(const struct session *s)
{
    size_t n = 0;
    for (unsigned kind = 0; kind < SESSION_KINDS; kind++)
        n += s->listens[kind].count;
    return n * sizeof(struct subscription);
}

/* ---- finding --------------------------------------------------------------------------------- */

static struct topic *
find_topic(const struct engine *e, enum channels_kind kind, const char *name, size_t len)
{
    const struct subscriptions *all = e->subscriptions;
    uint64_t hash = shm_table_field_position(e->region, name, len) + kind;
    for (struct hash_table_node *n = all ? hash_table_find(&all->topics, hash) : NULL; n;
         n = hash_table_find_next(n)) {
        struct topic *t = HASH_TABLE_OWNER(n, struct topic, node);
        if (t->kind == kind && t->len == len && memcmp(t->name, name, len) == 0)
            return t;
    }
    return NULL;
}

static uint64_t
hash_of(const struct topic *t, const struct session *s)
{
    return (t->node.hash ^ s->id) * 0x9E3779B97F4A7C15ull >> 7;
}

static struct subscription *
find_subscription(const struct engine *e, const struct topic *t, const struct session *s)
{
    const struct hash_table *h = &e->subscriptions->subscriptions;
    for (struct hash_table_node *n = hash_table_find(h, hash_of(t, s)); n;
         n = hash_table_find_next(n)) {
        struct subscription *it = HASH_TABLE_OWNER(n, struct subscription, node);
        if (it->topic == t && it->session == s)
            return it;
    }
    return NULL;
}

/* ---- making and linking ---------------------------------------------------------------------- */

static struct topic *
make_topic(struct engine *e, enum channels_kind kind, const char *name, size_t len)
{
    struct subscriptions *all = e->subscriptions;
    struct topic *t = calloc(1, sizeof *t + len);
    if (!t)
        return NULL;
    t->kind = kind;
    t->len = len;
    memcpy(t->name, name, len);
    if (!hash_table_add(
            &all->topics, &t->node, shm_table_field_position(e->region, name, len) + kind)) {
        free(t);
        return NULL;
    }
    if (kind != CHANNELS_PATTERNS)
        return t;
    t->prev = all->last_pattern;
    *(t->prev ? &t->prev->next : &all->first_pattern) = t;
    all->last_pattern = t;
    return t;
}

/* Frees a topic that nobody needs any more. */
static void
clean_topic(struct engine *e, struct topic *t)
{
    struct subscriptions *all = e->subscriptions;
    if (t->first || t->changed || t->wanted > 0 || t->told > 0)
        return;
    hash_table_remove(&all->topics, &t->node);
    if (t->kind == CHANNELS_PATTERNS) {
        *(t->prev ? &t->prev->next : &all->first_pattern) = t->next;
        *(t->next ? &t->next->prev : &all->last_pattern) = t->prev;
    }
    free(t);
}

static void
set_wanted(struct engine *e, struct topic *t, uint32_t wanted)
{
    t->wanted = wanted;
    if (t->changed)
        return;
    t->changed = true;
    t->next_changed = e->subscriptions->changed;
    e->subscriptions->changed = t;
}

/* The session must have subscriptions. */
static size_t *
names_of(const struct session *s)
{
    return part_session_peek(s, PART_subscriptions);
}

/* Not linked yet: it gets no messages. */
static struct subscription *
make_subscription(struct engine *e, struct topic *t, struct session *s)
{
    struct subscription *it = part_session(s, PART_subscriptions) ? calloc(1, sizeof *it) : NULL;
    if (!it)
        return NULL;
    it->topic = t;
    it->session = s;
    if (hash_table_add(&e->subscriptions->subscriptions, &it->node, hash_of(t, s)))
        return it;
    free(it);
    return NULL;
}

/* Counts a client that has got its first subscription, or lost its last. */
static void
count_listening(struct engine *e, const struct session *s, bool before)
{
    bool now = session_listens(s);
    if (now != before)
        control_gauge_add(&e->control->slot[e->slot].listening, now ? 1 : -1);
}

static void
link_both(struct engine *e, struct subscription *it)
{
    bool before = session_listens(it->session);
    struct topic *t = it->topic;
    struct listening *own = &it->session->listens[t->kind];
    it->linked = true;
    it->prev = t->last;
    *(t->last ? &t->last->next : &t->first) = it;
    t->last = it;
    it->own_prev = own->last;
    *(own->last ? &own->last->own_next : &own->first) = it;
    own->last = it;
    own->count++;
    *names_of(it->session) += t->len;
    count_listening(e, it->session, before);
}

static void
unlink_both(struct engine *e, struct subscription *it)
{
    struct topic *t = it->topic;
    struct listening *own = &it->session->listens[t->kind];
    it->linked = false;
    *(it->prev ? &it->prev->next : &t->first) = it->next;
    *(it->next ? &it->next->prev : &t->last) = it->prev;
    *(it->own_prev ? &it->own_prev->own_next : &own->first) = it->own_next;
    *(it->own_next ? &it->own_next->own_prev : &own->last) = it->own_prev;
    own->count--;
    *names_of(it->session) -= t->len;
    count_listening(e, it->session, true);
}

/* Frees one that is not linked. */
static void
free_subscription(struct engine *e, struct subscription *it)
{
    struct topic *t = it->topic;
    hash_table_remove(&e->subscriptions->subscriptions, &it->node);
    free(it);
    clean_topic(e, t);
}

/* ---- updating the region ---- */

/* Removes from the list the topics whose counts the region has. */
static void
clean_changed(struct engine *e, bool told)
{
    struct topic **at = &e->subscriptions->changed;
    while (*at) {
        struct topic *t = *at;
        if (told)
            t->told = t->wanted;
        if (t->told != t->wanted) {
            at = &t->next_changed;
            continue;
        }
        *at = t->next_changed;
        t->changed = false;
        clean_topic(e, t);
    }
}

/* Commits all changed counts at once. *end: the position in the mailbox up to which messages were
 * sent before that. False: tx->want. */
static bool
commit_counts(struct engine *e, uint64_t *end)
{
    struct shm_tx *tx = &e->tx;
    tx->urgent = true;
    *end = shm_mail_front(e->region, e->slot);
    if (e->subscriptions->resumes)
        return false;
    clean_changed(e, false);
    if (!e->subscriptions->changed)
        return true;
    if (e->exec.busy || !shm_tx_begin(tx))
        return false;
    bool ok = channels_enter(e);
    for (struct topic *t = e->subscriptions->changed; t && ok; t = t->next_changed)
        ok = channels_set_own_count(e, t->kind, t->name, t->len, t->wanted);
    ok = ok && shm_mail_enter_own(tx); /* waits for publish_commit_unlocked */
    *end = shm_mail_end(e->region, e->slot);
    if (!ok)
        shm_tx_abort(tx);
    else if (shm_tx_commit(tx)) {
        clean_changed(e, true);
        return true;
    }
    return false;
}

static void
deliver_mail_up_to(struct engine *e, uint64_t end)
{
    if (e->hooks.hear)
        e->hooks.hear(e->hooks.arg, end);
}

/* ---- joining --------------------------------------------------------------------------------- */

static struct subscription *
subscription_of_argument(const struct cmd *c, enum channels_kind kind, int i)
{
    struct topic *t = find_topic(c->engine, kind, cmd_arg(c, i), cmd_arg_len(c, i));
    return t ? find_subscription(c->engine, t, c->session) : NULL;
}

/* Drops the unlinked subscriptions of the arguments before `end`. */
static void
forget_new(struct cmd *c, enum channels_kind kind, int first, int end)
{
    for (int i = first; i < end; i++) {
        struct subscription *it = subscription_of_argument(c, kind, i);
        if (!it || it->linked)
            continue;
        set_wanted(c->engine, it->topic, it->topic->wanted - 1);
        free_subscription(c->engine, it);
    }
    clean_changed(c->engine, false);
}

/* Creates a subscription for argument i, unless there is one. False: no private memory. */
static bool
prepare_subscription(struct cmd *c, enum channels_kind kind, int i)
{
    struct engine *e = c->engine;
    const char *name = cmd_arg(c, i);
    size_t len = cmd_arg_len(c, i);
    struct topic *t = find_topic(e, kind, name, len);
    if (t && find_subscription(e, t, c->session))
        return true;
    if (!t && !(t = make_topic(e, kind, name, len)))
        return false;
    set_wanted(e, t, t->wanted); /* on the list of those that may be freed */
    if (!make_subscription(e, t, c->session))
        return false;
    t->wanted++;
    return true;
}

bool
subscriptions_join(struct cmd *c, enum channels_kind kind, int first, subscriptions_fn *done)
{
    struct engine *e = c->engine;
    uint64_t end;
    int i = first;
    if (!e->subscriptions)
        e->subscriptions = calloc(1, sizeof *e->subscriptions);
    while (e->subscriptions && i < c->argc && prepare_subscription(c, kind, i))
        i++;
    if (i < c->argc)
        c->tx->want = SHM_WANT_HEAP;
    if (i < c->argc || !commit_counts(e, &end)) {
        if (e->subscriptions)
            forget_new(c, kind, first, i);
        return false;
    }
    deliver_mail_up_to(e, end);
    conn_mark.subscribe_argv = c->argv;
    for (i = first; i < c->argc; i++) {
        struct subscription *it = subscription_of_argument(c, kind, i);
        if (!it->linked)
            link_both(e, it);
        done(c, kind, cmd_arg(c, i), cmd_arg_len(c, i));
    }
    return true;
}

/* ---- leaving --------------------------------------------------------------------------------- */

static void
set_leaving(struct engine *e, struct subscription *it, bool leaving)
{
    if (!it || it->leaving == leaving)
        return;
    it->leaving = leaving;
    set_wanted(e, it->topic, leaving ? it->topic->wanted - 1 : it->topic->wanted + 1);
}

static void
set_all_leaving(struct cmd *c, enum channels_kind kind, int first, bool leaving)
{
    struct subscription *it = c->session->listens[kind].first;
    for (int i = first; i < c->argc; i++)
        set_leaving(c->engine, subscription_of_argument(c, kind, i), leaving);
    for (; first == c->argc && it; it = it->own_next)
        set_leaving(c->engine, it, leaving);
}

static void
finish_leaving(struct cmd *c, struct subscription *it, subscriptions_fn *done)
{
    const struct topic *t = it->topic;
    unlink_both(c->engine, it);
    done(c, t->kind, t->name, t->len);
    free_subscription(c->engine, it);
}

/* The names are in the arguments, or those of the session's subscriptions. */
static void
finish_all_leaving(struct cmd *c, enum channels_kind kind, int first, subscriptions_fn *done)
{
    for (int i = first; i < c->argc; i++) {
        struct subscription *it = subscription_of_argument(c, kind, i);
        if (it)
            finish_leaving(c, it, done);
        else
            done(c, kind, cmd_arg(c, i), cmd_arg_len(c, i));
    }
    while (first == c->argc && c->session->listens[kind].first)
        finish_leaving(c, c->session->listens[kind].first, done);
}

bool
subscriptions_leave(struct cmd *c, enum channels_kind kind, int first, subscriptions_fn *done)
{
    uint64_t end;
    if (c->session->listens[kind].count == 0) { /* the region needs no update */
        for (int i = first; i < c->argc; i++)
            done(c, kind, cmd_arg(c, i), cmd_arg_len(c, i));
        return true;
    }
    set_all_leaving(c, kind, first, true);
    if (!commit_counts(c->engine, &end)) {
        set_all_leaving(c, kind, first, false);
        return false;
    }
    deliver_mail_up_to(c->engine, end);
    conn_mark.subscribe_argv = c->argv;
    finish_all_leaving(c, kind, first, done);
    return true;
}

/* ---- dropping names for all clients ---- */

struct dropping {
    struct engine *engine;
    enum channels_kind kind;
    subscriptions_name_fn *fn;
    struct buf topics; /* pointers to them */
};

static void
select_topic(void *arg, struct hash_table_node *n)
{
    struct dropping *d = arg;
    struct topic *t = HASH_TABLE_OWNER(n, struct topic, node);
    if (t->kind == d->kind && t->first && d->fn(d->engine, t->name, t->len))
        buf_append(&d->topics, &t, sizeof t);
}

static void
set_topic_leaving(struct engine *e, const struct topic *t, bool leaving)
{
    for (struct subscription *it = t->first; it; it = it->next)
        set_leaving(e, it, leaving);
}

/* The last one may free the topic. */
static void
leave_topic(struct engine *e, struct topic *t, subscriptions_left_fn *left)
{
    for (struct subscription *it = t->first, *next; it; it = next) {
        next = it->next;
        struct session *s = it->session;
        unlink_both(e, it);
        left(e, s, t->name, t->len);
        free_subscription(e, it);
    }
}

bool
subscriptions_drop(struct engine *e, enum channels_kind kind, subscriptions_name_fn *fn,
    subscriptions_left_fn *left)
{
    struct dropping d = {.engine = e, .kind = kind, .fn = fn};
    uint64_t end;
    if (!e->subscriptions)
        return true;
    buf_init(&d.topics);
    hash_table_each(&e->subscriptions->topics, select_topic, &d);
    struct topic **topic = (struct topic **)(void *)buf_head(&d.topics);
    size_t n = buf_pending(&d.topics) / sizeof *topic;
    for (size_t i = 0; i < n; i++)
        set_topic_leaving(e, topic[i], true);
    bool done = !buf_failed(&d.topics) && commit_counts(e, &end);
    if (done && n > 0)
        deliver_mail_up_to(e, end);
    for (size_t i = 0; i < n; i++) {
        if (done)
            leave_topic(e, topic[i], left);
        else
            set_topic_leaving(e, topic[i], false);
    }
    buf_destroy(&d.topics);
    return done;
}

void
subscriptions_end(struct engine *e, struct session *s)
{
    uint64_t end;
    if (!session_listens(s))
        return;
    for (unsigned kind = 0; kind < CHANNELS_KINDS; kind++) {
        for (struct subscription *it = s->listens[kind].first, *next; it; it = next) {
            next = it->own_next;
            set_wanted(e, it->topic, it->topic->wanted - 1);
            unlink_both(e, it);
            free_subscription(e, it);
        }
    }
    commit_counts(e, &end); /* else the cron does */
}

/* ---- finding subscribers ---- */

bool
subscriptions_any(const struct engine *e, enum channels_kind kind, const char *name, size_t len)
{
    const struct topic *t = find_topic(e, kind, name, len);
    return t && t->first;
}

void
subscriptions_each(const struct engine *e, enum channels_kind kind, const char *name, size_t len,
    subscriptions_each_fn *fn, void *arg)
{
    const struct topic *t = find_topic(e, kind, name, len);
    for (const struct subscription *it = t ? t->first : NULL; it; it = it->next)
        fn(arg, it->session);
}

void
subscriptions_matching(const struct engine *e, const char *channel, size_t len,
    subscriptions_pattern_fn *fn, void *arg)
{
    const struct subscriptions *all = e->subscriptions;
    for (const struct topic *t = all ? all->first_pattern : NULL; t; t = t->next)
        if (glob_match(t->name, t->len, channel, len))
            fn(arg, t->name, t->len);
}

/* ---- a dead worker's clients ----------------------------------------------------------------- */

#define NAME_MORE 16u /* in a request: its length, and ends of lines */

size_t
subscriptions_saved_bytes(const struct session *s)
{
    size_t names = 0;
    for (unsigned kind = 0; kind < SESSION_KINDS; kind++)
        names += s->listens[kind].count;
    return names > 0 ? *names_of(s) + names * NAME_MORE : 0;
}

void
subscriptions_save(const struct session *s, struct resp_out *out)
{
    static const char *const joins[] = {[CHANNELS_PLAIN] = "SUBSCRIBE",
        [CHANNELS_SHARD] = "SSUBSCRIBE",
        [CHANNELS_PATTERNS] = "PSUBSCRIBE"};
    for (unsigned kind = 0; kind < SESSION_KINDS; kind++) {
        const struct listening *own = &s->listens[kind];
        if (own->count == 0)
            continue;
        resp_out_array(out, 1 + (uint64_t)own->count);
        resp_out_bulk_str(out, joins[kind]);
        for (const struct subscription *it = own->first; it; it = it->own_next)
            resp_out_bulk(out, it->topic->name, it->topic->len);
    }
}

/* Returns the topic; a new one gets its count from the region. NULL: no private memory. */
static struct topic *
find_or_load_topic(struct engine *e, enum channels_kind kind, const struct resp_arg *name)
{
    struct topic *t = find_topic(e, kind, name->data, name->len);
    if (t)
        return t;
    t = make_topic(e, kind, name->data, name->len);
    if (t)
        t->told = channels_own_count(e, kind, name->data, name->len);
    return t;
}

static bool
restore_subscription(
    struct engine *e, struct session *s, enum channels_kind kind, const struct resp_arg *name)
{
    struct topic *t = find_or_load_topic(e, kind, name);
    struct subscription *it = t ? find_subscription(e, t, s) : NULL;
    if (it || !t)
        return it;
    it = make_subscription(e, t, s);
    if (!it) {
        clean_topic(e, t);
        return false;
    }
    t->wanted++;
    link_both(e, it);
    return true;
}

static void
restore_unsubscription(struct engine *e, struct subscription *it)
{
    it->topic->wanted--;
    unlink_both(e, it);
    free_subscription(e, it);
}

bool
subscriptions_resume(struct engine *e, struct session *s, enum channels_kind kind, bool listens,
    int argc, const struct resp_arg *argv)
{
    bool ok = true;
    for (int i = 1; i < argc && ok && listens; i++)
        ok = restore_subscription(e, s, kind, &argv[i]);
    for (int i = 1; i < argc && !listens; i++) {
        struct topic *t = find_topic(e, kind, argv[i].data, argv[i].len);
        struct subscription *it = t ? find_subscription(e, t, s) : NULL;
        if (it)
            restore_unsubscription(e, it);
    }
    struct subscription *next = argc == 1 && !listens ? s->listens[kind].first : NULL;
    while (next) {
        struct subscription *it = next;
        next = it->own_next;
        restore_unsubscription(e, it);
    }
    return ok;
}

bool
subscriptions_are_recorded(const struct session *s)
{
    for (unsigned kind = 0; kind < SESSION_KINDS; kind++)
        for (const struct subscription *it = s->listens[kind].first; it; it = it->own_next)
            if (it->topic->told == 0)
                return false;
    return true;
}

bool
subscriptions_begin_resume(struct engine *e)
{
    if (!e->subscriptions)
        e->subscriptions = calloc(1, sizeof *e->subscriptions);
    if (e->subscriptions)
        e->subscriptions->resumes = true;
    return e->subscriptions;
}

static void
queue_if_count_differs(void *arg, struct hash_table_node *n)
{
    struct topic *t = HASH_TABLE_OWNER(n, struct topic, node);
    if (t->wanted != t->told)
        set_wanted(arg, t, t->wanted);
}

void
subscriptions_end_resume(struct engine *e)
{
    if (!e->subscriptions)
        return;
    e->subscriptions->resumes = false;
    hash_table_each(&e->subscriptions->topics, queue_if_count_differs, e);
}

/* ---- regular work ---------------------------------------------------------------------------- */

static uint32_t
recorded_count(const struct engine *e, enum channels_kind kind, const char *name, size_t len)
{
    const struct topic *t = find_topic(e, kind, name, len);
    return t ? t->told : 0;
}

void
subscriptions_cron(struct engine *e)
{
    struct channels_place *place;
    uint64_t end;
    if (!e->subscriptions)
        e->subscriptions = calloc(1, sizeof *e->subscriptions);
    if (!e->subscriptions)
        return;
    commit_counts(e, &end);
    place = &e->subscriptions->mended;
    for (unsigned i = 0; i < MEND_STEPS && channels_mend(e, place, recorded_count); i++)
        ;
}

static void
free_one(void *arg, struct hash_table_node *n)
{
    (void)arg;
    free(n);
}
_Static_assert(offsetof(struct topic, node) == 0 && offsetof(struct subscription, node) == 0,
    "free_one frees both");

void
subscriptions_close(struct engine *e)
{
    struct subscriptions *all = e->subscriptions;
    if (!all)
        return;
    hash_table_each(&all->topics, free_one, NULL);
    hash_table_each(&all->subscriptions, free_one, NULL);
    hash_table_close(&all->topics);
    hash_table_close(&all->subscriptions);
    free(all);
    e->subscriptions = NULL;
}
