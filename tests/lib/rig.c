/* rig.c - see rig.h. */
#include "tests/lib/rig.h"

#include <linux/futex.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/log/log.h"
#include "lib/base/clock.h"
#include "lib/format/rdb_out.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/clients/waiting.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/memory/expire.h"
#include "runtime/watch/wait.h"
#include "runtime/memory/compact_walk.h"
#include "runtime/pubsub/channels.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "search/store/search_files.h"
#include "search/store/search_graph.h"
#include "search/store/search_merge.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/shm_check.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/tx/shm_lock.h"
#include "shm/shm_mail.h"
#include "shm/alloc/shm_mixed.h"
#include "shm/index/shm_observe.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/tx/shm_recover.h"
#include "shm/log/shm_ring.h"
#include "shm/alloc/shm_span.h"
#include "runtime/value/type_value.h"

#define REGION_BYTES (256u << 20)
#define CLOCK_START_MS 1700000000000LL
unsigned rig_tries = 5000;
#define BYSTANDER_KEYS "other:" /* a prefix */
#define APPENDFSYNC_NO 2        /* as the words stand in its row of tbl_params.h */

static struct rig_page *page; /* the wrapped clock has no other way to it */

/* ---- the clock ---------------------------------------------------------------------------------------------- */

int __real_clock_gettime(clockid_t id, struct timespec *t);
int __wrap_clock_gettime(clockid_t id, struct timespec *t);

int
__wrap_clock_gettime(clockid_t id, struct timespec *t)
{
    if ((id != CLOCK_REALTIME && id != CLOCK_REALTIME_COARSE) || !page)
        return __real_clock_gettime(id, t);
    int64_t ms = atomic_load(&page->clock_ms);
    *t = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    return 0;
}

/* ---- making ------------------------------------------------------------------------------------------------- */

void
rig_fail(const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    fflush(stdout);
    fprintf(stderr, "FAIL: ");
    vfprintf(stderr, format, ap);
    fprintf(stderr, "\n");
    if (page)
        atomic_store(&page->stop, 1);
    exit(1);
}

static void
session_begin(struct rig *k)
{
    k->session = (struct session){
        .resp = 2, .flags = SESSION_AUTHENTICATED | SESSION_LOCAL, .fd = -1};
}

void
rig_open(struct rig *k, unsigned extents)
{
    static const _Atomic int64_t level =
        LOG_LEVEL_WARNING; /* each FLUSHALL leaves a line otherwise */
    struct shm_error e;
    memset(k, 0, sizeof *k);
    log_follow_level(&level);
    struct shm_region_options o = {.path = SHM_UNNAMED,
        .bytes = REGION_BYTES,
        .shards = 4,
        .databases = 3,
        .slots = RIG_SLOTS,
        .shared_bytes = control_bytes(RIG_SLOTS, 3),
        .hugepages = SHM_HUGEPAGES_NEVER};
    k->page = mmap(
        NULL, sizeof *k->page, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (k->page == MAP_FAILED)
        rig_fail("no memory for the page");
    page = k->page;
    atomic_store(&k->page->clock_ms, CLOCK_START_MS);
    if (!shm_region_create(&k->region, &o, &e))
        rig_fail("%s", e.text);
    if (shm_region_commit(&k->region, extents) != extents)
        rig_fail("no memory for %u extents", extents);
    shm_region_limit(&k->region, extents);
    type_value_init();
    if (!engine_open(&k->engine, &k->region, RIG_OWN))
        rig_fail("no memory for the engine");
    config_defaults(&k->engine.control->config.live);
    config_put(&k->engine.control->config.live, PARAM_SAVE,
        &(struct param_value){0}); /* no persister is there to save */
    session_begin(k);
    k->engine.control->workers = RIG_SLOTS;
    atomic_store(&k->region.slots[RIG_OWN].generation, ++k->engine.tx.generation);
    shm_mail_open(&k->region, RIG_OWN);
}

void
rig_close(struct rig *k)
{
    engine_close(&k->engine);
    shm_region_close(&k->region, false);
    munmap(k->page, sizeof *k->page);
    page = NULL;
}

void
rig_log_on(struct rig *k)
{
    struct shm_error e;
    /* nobody syncs here, and writers do not wait for it */
    config_put(&k->engine.control->config.live, PARAM_APPENDFSYNC,
        &(struct param_value){.number = APPENDFSYNC_NO});
    if (!shm_ring_switch(&k->region, RIG_OWN, SHM_RING_FILE, true, &e))
        rig_fail("%s", e.text);
    shm_ring_open(&k->log, &k->region, atomic_load(&k->region.header->ticket), UINT64_MAX);
}

/* ---- lines -------------------------------------------------------------------------------------------------- */

static void
add_word(struct rig_line *l, const char *bytes, size_t n)
{
    if (l->argc == l->cap) {
        l->cap = l->cap ? l->cap * 2 : 16;
        l->argv = realloc(l->argv, (size_t)l->cap * sizeof *l->argv);
        if (!l->argv)
            rig_fail("no memory for a line");
    }
    /* the bytes may still move: offsets become pointers at the end */
    l->argv[l->argc++] = (struct resp_arg){.offset = l->bytes.len, .len = n};
    buf_append(&l->bytes, bytes, n);
}

enum range_of { NAMES, NAMES_WITH_VALUES, NAMES_WITH_SCORES, SAMPLES };

static void
add_range(struct rig_line *l, const char *spec, enum range_of what)
{
    char name[64], word[96];
    int from, to;
    if (sscanf(spec, "%63[^:]:%d:%d", name, &from, &to) != 3)
        rig_fail("bad range %s", spec);
    for (int i = from; i <= to && what == SAMPLES; i++) {
        add_word(l, name, strlen(name));
        add_word(l, word, (size_t)snprintf(word, sizeof word, "%d", i * 10));
        add_word(l, word, (size_t)snprintf(word, sizeof word, "%d.25", i * 7 % 100));
    }
    for (int i = from; i < to && what != SAMPLES; i++) {
        if (what == NAMES_WITH_SCORES)
            add_word(l, word, (size_t)snprintf(word, sizeof word, "%d", i * 7 % 1000));
        add_word(l, word, (size_t)snprintf(word, sizeof word, "%s%d", name, i));
        if (what == NAMES_WITH_VALUES)
            add_word(l, word, (size_t)snprintf(word, sizeof word, "v%d", i));
    }
}

/* The payload of the first bulk reply. */
static void
add_dump(struct rig *k, struct rig_line *l, const char *text)
{
    struct rig_line dump;
    struct buf reply;
    buf_init(&reply);
    rig_line_parse(k, &dump, text);
    char *bulk = rig_line_run(k, &dump, &reply) ? memchr(reply.data, '$', reply.len) : NULL;
    if (!bulk || bulk[1] == '-')
        rig_fail("no dump: %s", text);
    add_word(l, strchr(bulk, '\n') + 1, strtoul(bulk + 1, NULL, 10));
    rig_line_free(&dump);
    buf_destroy(&reply);
}

/* The text of a library: its name and its functions' names. */
static void
add_library(struct rig_line *l, const char *mark, char *names)
{
    char text[512], *name = strsep(&names, ":");
    int n = snprintf(text, sizeof text, "%s name=%s\n", mark, name);
    while ((name = strsep(&names, ":")))
        n += snprintf(text + n, sizeof text - (size_t)n,
            "redis.register_function('%s', function() return '%s' end)\n", name, name);
    add_word(l, text, (size_t)n);
}

/* A document with so many items. */
static void
add_json(struct rig_line *l, unsigned n)
{
    struct buf text = {0};
    buf_append_str(&text, "{\"items\":[0");
    for (unsigned i = 0; i < n; i++)
        buf_printf(&text, ",{\"id\":%u,\"t\":[\"item %u\",null]}", i, i);
    buf_append_str(&text, "],\"total\":1}");
    if (buf_failed(&text))
        rig_fail("no memory for a word");
    add_word(l, text.data, text.len);
    buf_destroy(&text);
}

/* An object with the members m<from> to m<to>. */
static void
add_object(struct rig_line *l, unsigned from, unsigned to)
{
    struct buf text = {0};
    for (unsigned i = from; i <= to; i++)
        buf_printf(&text, "%c\"m%u\":[\"the value of a member\",%u]", i == from ? '{' : ',', i, i);
    buf_append_str(&text, "}");
    if (buf_failed(&text))
        rig_fail("no memory for a word");
    add_word(l, text.data, text.len);
    buf_destroy(&text);
}

static void
add_piece(struct rig_line *l, char *parts)
{
    struct buf piece = {0};
    for (char *part, *end; (part = strsep(&parts, "|"));) {
        const uint64_t n = strtoull(part, &end, 10);
        if (end == part)
            rdb_out_string(&piece, part, strlen(part), RDB_PLAIN);
        else
            rdb_out_length(&piece, n);
        for (uint64_t i = 0; *end == '*' && i < n; i++)
            buf_append(&piece, end + 1, 1);
    }
    if (buf_failed(&piece))
        rig_fail("no memory for a word");
    add_word(l, piece.data, piece.len);
    buf_destroy(&piece);
}

static void
add_special(struct rig *k, struct rig_line *l, char *word)
{
    char c, text[64], kind[3];
    unsigned n, last;
    if (strcmp(word, "@empty") == 0) {
        add_word(l, "", 0);
    } else if (sscanf(word, "@bytes:%c:%u", &c, &n) == 2) {
        char *bytes = malloc(n + 1);
        if (!bytes)
            rig_fail("no memory for a word");
        memset(bytes, c, n);
        add_word(l, bytes, n);
        free(bytes);
    } else if (sscanf(word, "@quoted:%u", &n) == 1) {
        struct buf quoted = {0};
        buf_printf(&quoted, "\"%0*d\"", (int)n, 0);
        if (buf_failed(&quoted))
            rig_fail("no memory for a word");
        add_word(l, quoted.data, quoted.len);
        buf_destroy(&quoted);
    } else if (sscanf(word, "@json:%u", &n) == 1) {
        add_json(l, n);
    } else if (sscanf(word, "@object:%u:%u", &n, &last) == 2) {
        add_object(l, n, last);
    } else if (strncmp(word, "@pairs:", 7) == 0) {
        add_range(l, word + 7, NAMES_WITH_VALUES);
    } else if (strncmp(word, "@names:", 7) == 0) {
        add_range(l, word + 7, NAMES);
    } else if (strncmp(word, "@scored:", 8) == 0) {
        add_range(l, word + 8, NAMES_WITH_SCORES);
    } else if (strncmp(word, "@samples:", 9) == 0) {
        add_range(l, word + 9, SAMPLES);
    } else if (strncmp(word, "@piece:", 7) == 0) {
        add_piece(l, word + 7);
    } else if (strncmp(word, "@dump:", 6) == 0) {
        snprintf(text, sizeof text, "DUMP %s", word + 6);
        add_dump(k, l, text);
    } else if (sscanf(word, "@head:%2s:%c", kind, &c) == 2) {
        snprintf(text, sizeof text, "%s.SCANDUMP %c 0", kind, c);
        add_dump(k, l, text);
    } else if (strcmp(word, "@functions") == 0) {
        add_dump(k, l, "FUNCTION DUMP");
    } else if (strncmp(word, "@library:", 9) == 0) {
        add_library(l, "#!lua", word + 9);
    } else if (strncmp(word, "@library53:", 11) == 0) {
        add_library(l, "#!lua5.3", word + 11);
    } else {
        rig_fail("unknown word %s", word);
    }
}

void
rig_line_parse(struct rig *k, struct rig_line *l, const char *text)
{
    char copy[512], *at = copy, *word;
    memset(l, 0, sizeof *l);
    l->text = text;
    buf_init(&l->bytes);
    if (snprintf(copy, sizeof copy, "%s", text) >= (int)sizeof copy)
        rig_fail("line too long: %s", text);
    while ((word = strsep(&at, " "))) {
        if (!*word)
            continue;
        if (*word == '@')
            add_special(k, l, word);
        else
            add_word(l, word, strlen(word));
    }
    buf_append(&l->bytes, "", 1);
    if (buf_failed(&l->bytes))
        rig_fail("no memory for a line");
    for (int i = 0; i < l->argc; i++)
        l->argv[i].data = l->bytes.data + l->argv[i].offset;
}

void
rig_line_free(struct rig_line *l)
{
    free(l->argv);
    buf_destroy(&l->bytes);
}

/* ---- steps -------------------------------------------------------------------------------------------------- */

static bool
reclaim_once(struct rig *k)
{
    struct shm_tx *tx = &k->engine.tx;
    bool more = false;
    for (uint16_t shard = 0; shard < k->region.nshards; shard++) {
        if (!shm_tx_begin(tx))
            rig_fail("the log's ring is full");
        shm_tx_enter(tx, &shard, 1);
        more |= shm_reclaim_step(tx, shard, 100);
        if (tx->want != SHM_WANT_NOTHING)
            shm_tx_abort(tx);
        else
            shm_tx_commit(tx);
    }
    return more;
}

/* All that is to be freed, and the index's spans that wait till no reader can be in them: as the housekeeper does. */
static void
reclaim_all(struct rig *k)
{
    uint64_t cursor = 0;
    while (reclaim_once(k))
        ;
    shm_span_audit(&k->region, &cursor, k->region.header->spans, shm_epoch_advance(&k->region));
}

static void
enter_and_leave(struct rig *k)
{
    if (!shm_tx_begin(&k->engine.tx))
        rig_fail("the log's ring is full");
    shm_tx_enter_all(&k->engine.tx);
    shm_tx_commit(&k->engine.tx);
}

/* The rig's clock shows the same time again and again, so the sweep has to forget its earlier passes. */
static void
sweep_once(struct rig *k)
{
    extern const struct part part_expire;
    memset(part_shared(k->engine.control, PART_expire), 0, part_expire.shared);
    struct expire_sweep sweep = {
        .is_housekeeper = true, .urgency = EXPIRE_BEFORE_REFUSAL, .before_ms = clock_wall_ms()};
    while (expire_step(&k->engine, &sweep))
        ;
}

/* Entries move together, whatever that is worth; and out of the extents from this one on, if it is not 0. */
static void
gather_once(struct rig *k, unsigned vacate_from)
{
    atomic_store(&k->region.header->vacate_from, vacate_from);
    for (unsigned shard = 0; shard < k->region.nshards; shard++) {
        struct compact_walk walk;
        compact_walk_open(&walk, &k->engine, shard, true);
        while (compact_walk_step(&walk) == COMPACT_WALK_MORE)
            ;
        compact_walk_close(&walk);
    }
    atomic_store(&k->region.header->vacate_from, 0);
}

/* The empty spans of earlier cases would keep their classes open. */
static void
begin_mixing(struct rig *k)
{
    shm_alloc_give_all_spare(&k->engine.tx, SHM_LOCK_PATIENT);
    shm_mixed_set_limit(&k->region, 1);
}

/* The limit is what is committed, and goes with it. */
static void
commit_more(struct rig *k, unsigned extents)
{
    struct shm_header_sh *h = k->region.header;
    shm_region_limit(&k->region, atomic_load(&h->committed_extents) + extents);
    if (shm_region_commit(&k->region, extents) != extents)
        rig_fail("no memory for %u extents more", extents);
}

/* The client that waits does so no longer, and its mail is read. */
static void
end_waiting(struct rig *k)
{
    struct shm_letter letter;
    waiting_leave(&k->engine, &k->waiter);
    while (shm_mail_next(&k->region, RIG_OWN, &letter))
        shm_mail_take(&k->region, RIG_OWN, &letter);
}

/* One command. Met locks, and memory that is on its way, are waited for as a worker does: it is run again a little later. */
static enum exec_result
run_command(struct rig *k, struct session *s, const struct rig_line *l, struct buf *reply)
{
    struct resp_out out = {.buf = reply, .version = s->resp};
    enum exec_result r = EXEC_AGAIN;
    for (unsigned tries = 0; tries < rig_tries; tries++) {
        exec_ahead_begin(&k->engine);
        shm_epoch_enter(&k->region, k->engine.slot);
        r = exec_run(&k->engine, s, l->argc, l->argv, &out);
        shm_epoch_leave(&k->region, k->engine.slot);
        if (r == EXEC_AGAIN && k->engine.tx.want == SHM_WANT_POOL &&
            shm_reclaim_is_under_way(&k->region))
            reclaim_all(k); /* there is no housekeeper */
        else if (r == EXEC_AGAIN && (k->engine.tx.want == SHM_WANT_LOCK || s->awaits || s->returns))
            nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
        else
            break;
    }
    return r;
}

static void
begin_waiting(struct rig *k, const char *text)
{
    struct rig_line l;
    struct buf reply;
    buf_init(&reply);
    rig_line_parse(k, &l, text);
    k->waiter = (struct session){
        .resp = 2, .flags = SESSION_AUTHENTICATED | SESSION_LOCAL, .fd = -1};
    if (run_command(k, &k->waiter, &l, &reply) != EXEC_DONE || reply.len || !k->waiter.waiting)
        rig_fail("\"%s\" does not wait", text);
    rig_line_free(&l);
    buf_destroy(&reply);
}

/* 1: it waits, 2: it was served, and the answer has arrived. */
static uint64_t
waiting_state(const struct rig *k)
{
    struct shm_letter letter;
    if (!k->waiter.waiting)
        return 0;
    uint64_t cell = wait_cells(&k->engine, RIG_OWN)[waiting_name(&k->waiter) % WAIT_MOST];
    return (cell & 3) + (shm_mail_next(&k->region, RIG_OWN, &letter) ? 0 : 10);
}

/* ---- who listens -------------------------------------------------------------------------------------------- */

static uint64_t
view_crc(uint64_t crc, const struct string_view *v)
{
    for (size_t at = 0, n; at < v->len; at += n) {
        const char *piece = type_string_piece(v, at, &n);
        crc = crc64(crc, piece, n);
    }
    return crc64(crc, &v->len, sizeof v->len);
}

static uint32_t
nobody(const struct engine *e, enum channels_kind kind, const char *name, size_t len)
{
    (void)e;
    (void)kind;
    (void)name;
    (void)len;
    return 0;
}

/* What a successor does that finds no clients. The own slot's are there. */
static void
purge(struct rig *k)
{
    struct channels_place at = {0};
    if (k->engine.slot == RIG_OWN)
        return;
    while (channels_mend(&k->engine, &at, nobody))
        ;
}

/* The slot has another owner from now on. */
static void
succeed(struct rig *k, enum rig_slot slot)
{
    shm_mail_close(&k->region, slot);
    atomic_fetch_add(&k->region.slots[slot].generation, 1);
    shm_mail_open(&k->region, slot);
}

/* Runs a line to its end in a process on another slot. */
static void
do_on(struct rig *k, enum rig_slot slot, const char *text)
{
    struct rig_line l;
    rig_line_parse(k, &l, text);
    if (rig_die_at(k, slot, 0, &l))
        rig_fail("%s: the process died", text);
    rig_line_free(&l);
}

static void
add_ghost(struct rig *k, const char *text)
{
    char line[512];
    snprintf(line, sizeof line, "!listen %s", text);
    do_on(k, RIG_VICTIM, line);
    succeed(k, RIG_VICTIM);
}

static uint64_t
count_names(struct rig *k)
{
    uint64_t n = 0;
    for (unsigned kind = 0; kind < CHANNELS_KINDS; kind++)
        n += channels_count(&k->engine, kind);
    return n;
}

/* All clients leave, and those of the dead are forgotten: then nothing may be left. */
static void
end_listening(struct rig *k)
{
    while (k->listeners > 0)
        subscriptions_end(&k->engine, &k->listener[--k->listeners]);
    for (enum rig_slot slot = RIG_VICTIM; slot <= RIG_SECOND && count_names(k) > 0; slot++) {
        succeed(k, slot);
        do_on(k, slot, "!purge");
    }
    if (count_names(k) > 0)
        rig_fail("%lu channels have records, and nobody listens", (unsigned long)count_names(k));
}

struct listeners {
    struct rig *k;
    uint64_t sum;
    unsigned kind;
};

static void
add_listeners(void *arg, const struct shm_entry_sh *entry)
{
    struct listeners *l = arg;
    struct channels_audience a = {0};
    struct string_view name;
    channels_add_entry(&l->k->engine, entry, &a);
    type_string_view_key(&name, &l->k->region, (struct shm_entry_sh *)(uintptr_t)entry);
    l->sum += view_crc(l->kind, &name) * a.clients;
}

static uint64_t
listeners_state(struct rig *k)
{
    struct listeners l = {.k = k};
    for (; l.kind < CHANNELS_KINDS; l.kind++)
        channels_each(&k->engine, l.kind, add_listeners, &l);
    return l.sum;
}

/* ---- a line's run ------------------------------------------------------------------------------------------- */

/* The index's first field has a graph. */
static bool
link_step(struct engine *e, struct search_index *index, struct ft_work *w)
{
    return search_graph_tend(e, index, index->schema->fields, w);
}

static bool
merge_step(struct engine *e, struct search_index *index, struct ft_work *w)
{
    return search_merge(e, index, SEARCH_MERGE_ANY, w);
}

static void
tend_indexes(struct engine *e, bool (*step)(struct engine *, struct search_index *, struct ft_work *))
{
    struct ft_work work;
    const uint32_t patience_us = e->exec.patience_us;
    ft_work_begin(&work, NULL, NULL);
    e->exec.patience_us = SHM_LOCK_PATIENT;
    if (!search_lock(e, SEARCH_HOME_ONLY) || !search_catalog_refresh(e, SHM_SEARCH_HOME))
        rig_fail("the search indexes cannot be read");
    search_unlock(e);
    for (size_t i = 0; i < e->search->count; i++)
        while (step(e, e->search->indexes[i], &work))
            ;
    ft_work_end(&work);
    e->exec.patience_us = patience_us;
    e->tx.want = SHM_WANT_NOTHING;
}

static void
run_step(struct rig *k, const struct rig_line *l)
{
    const char *text = l->text;
    if (strncmp(text, "!wait ", 6) == 0) {
        begin_waiting(k, text + 6);
        return;
    }
    if (strncmp(text, "!clock ", 7) == 0)
        atomic_fetch_add(&page->clock_ms, atol(text + 7));
    else if (strncmp(text, "!db ", 4) == 0)
        k->session.db = (unsigned)atoi(text + 4);
    else if (strncmp(text, "!ghost ", 7) == 0)
        add_ghost(k, text + 7);
    else if (strcmp(text, "!purge") == 0)
        purge(k);
    else if (strcmp(text, "!expire") == 0)
        sweep_once(k);
    else if (strncmp(text, "!gather", 7) == 0)
        gather_once(k, (unsigned)atoi(text + 7));
    else if (strcmp(text, "!mix") == 0)
        begin_mixing(k);
    else if (strcmp(text, "!reclaim") == 0)
        reclaim_once(k);
    else if (strcmp(text, "!reclaim-all") == 0)
        reclaim_all(k);
    else if (strcmp(text, "!merge") == 0)
        tend_indexes(&k->engine, merge_step);
    else if (strcmp(text, "!link") == 0)
        tend_indexes(&k->engine, link_step);
    else if (strcmp(text, "!enter-all") == 0)
        enter_and_leave(k);
    else if (strncmp(text, "!commit ", 8) == 0)
        commit_more(k, (unsigned)atoi(text + 8));
    else
        rig_fail("unknown step %s", text);
}

/* Commands separated by '|'; the reply is the last one's. */
static bool
run_talk(struct rig *k, struct session *s, const char *text, struct buf *reply)
{
    char copy[512], *at = copy, *one;
    size_t mark = reply->len;
    bool done = true;
    snprintf(copy, sizeof copy, "%s", text);
    while (done && (one = strsep(&at, "|"))) {
        struct rig_line l;
        buf_truncate(reply, mark);
        rig_line_parse(k, &l, one);
        done = run_command(k, s, &l, reply) == EXEC_DONE;
        rig_line_free(&l);
    }
    return done;
}

static bool
run_listener(struct rig *k, const char *text, struct buf *reply)
{
    if (k->listeners == RIG_LISTENERS)
        rig_fail("too many listen");
    struct session *s = &k->listener[k->listeners];
    *s = (struct session){.resp = 3,
        .flags = SESSION_AUTHENTICATED | SESSION_LOCAL,
        .fd = -1,
        .id = k->listeners + 1,
        .record = &k->record[k->listeners]};
    k->listeners++;
    return run_talk(k, s, text, reply);
}

bool
rig_line_run(struct rig *k, const struct rig_line *l, struct buf *reply)
{
    if (strncmp(l->text, "!talk ", 6) == 0)
        return run_talk(k, &k->session, l->text + 6, reply);
    if (strncmp(l->text, "!listen ", 8) == 0)
        return run_listener(k, l->text + 8, reply);
    k->engine.exec.random = (struct rand){{1, 2}};
    if (l->text[0] != '!')
        return run_command(k, &k->session, l, reply) == EXEC_DONE;
    run_step(k, l);
    return true;
}

void
rig_do(struct rig *k, const char *lines, struct buf *reply)
{
    char copy[2048], *at = copy, *one;
    if (snprintf(copy, sizeof copy, "%s", lines) >= (int)sizeof copy)
        rig_fail("lines too long: %s", lines);
    while ((one = strsep(&at, ";"))) {
        struct rig_line l;
        struct buf own;
        one += strspn(one, " ");
        if (!*one)
            continue;
        buf_init(&own);
        rig_line_parse(k, &l, one);
        if (!rig_line_run(k, &l, reply ? reply : &own))
            rig_fail("\"%s\" cannot run now (%d)", one, (int)k->engine.tx.want);
        if (own.len && own.data[0] == '-')
            rig_fail("\"%s\" answers %.*s", one, (int)own.len, own.data);
        rig_line_free(&l);
        buf_destroy(&own);
    }
}

/* ---- deaths ------------------------------------------------------------------------------------------------- */

/* Has the first redo item been applied (and not the last)? */
static bool
in_redo(const struct shm_region *r, const struct shm_journal_sh *j)
{
    if (atomic_load(&j->redo_count) == 0)
        return false;
    const struct shm_redo_sh *first = shm_recover_redo_at(r, j, 0);
    return atomic_load(&r->span_words[first->span]) != first->from;
}

static enum rig_moment
moment_of(const struct shm_region *r, enum rig_slot slot)
{
    const struct shm_journal_sh *j = shm_region_journal(r, slot);
    switch (atomic_load(&j->state)) {
    case SHM_JOURNAL_IDLE:
        return RIG_IDLE;
    case SHM_JOURNAL_COMMITTED:
        return in_redo(r, j) ? RIG_REDO : RIG_COMMITTED;
    default:
        if (atomic_load(&j->logged) &&
            atomic_load(&r->rings[slot].head) == atomic_load(&j->commit_pos))
            return RIG_PUBLISHED;
        return atomic_load(&j->ticket) ? RIG_TICKET : RIG_ACTIVE;
    }
}

/* The process's own rig: the hook gets no argument. */
static const struct rig *dying;

/* Does this process hold the recover lock of another's journal? */
static bool
recovers(const struct rig *k)
{
    for (unsigned slot = 0; slot < RIG_SLOTS; slot++)
        if (((uint32_t)shm_region_journal(&k->region, slot)->recover.__data.__lock &
                FUTEX_TID_MASK) == (uint32_t)getpid())
            return true;
    return false;
}

static void
note_moment(void)
{
    enum rig_moment m = recovers(dying) ? RIG_RECOVERY
                                        : moment_of(&dying->region, dying->engine.slot);
    atomic_store(&page->moment, m);
}

void
rig_child(struct rig *k, enum rig_slot slot)
{
    dying = k;
    atomic_fetch_add(&k->region.slots[slot].generation,
        1); /* another owner, as far as its predecessor's clients go */
    shm_crash_set_hook(note_moment);
    shm_crash_races_asked();
    if (!engine_open(&k->engine, &k->region, slot))
        _exit(3);
    /* A predecessor that proved slow has died with a ticket, or as a running script. A worker
     * removes those marks in this way. */
    extern const struct part part_long_queue, part_script_busy;
    part_long_queue.inherit(&k->engine);
    part_script_busy.inherit(&k->engine);
}

/* Small changes are committed by the store that ends their transaction, with no point at which they are committed and not over. */
static bool
has_committed(void)
{
    static bool began;
    enum rig_moment m = moment_of(&dying->region, dying->engine.slot);
    if (m == RIG_IDLE && dying->engine.tx.want != SHM_WANT_NOTHING)
        began = false; /* that attempt was undone, usually because another process had a lock */
    bool over = began && m == RIG_IDLE;
    began |= m != RIG_IDLE;
    return over || m == RIG_COMMITTED || m == RIG_REDO;
}

/* What the next child's points count from; NULL: its beginning. */
static bool (*counts_from)(void);

pid_t
rig_start(struct rig *k, enum rig_slot slot, bool stops, uint64_t n, const struct rig_line *l)
{
    fflush(stdout);
    pid_t pid = fork();
    if (pid < 0)
        rig_fail("cannot fork");
    if (pid > 0)
        return pid;
    struct buf reply;
    buf_init(&reply);
    rig_child(k, slot);
    shm_crash_count_from(counts_from);
    if (stops)
        shm_crash_arm_stop(n);
    else
        shm_crash_arm(n);
    bool done = rig_line_run(k, l, &reply);
    uint64_t passed = shm_crash_passed();
    shm_crash_arm(0);
    atomic_store(&k->page->passed, passed);
    engine_close(&k->engine);
    _exit(done ? 0 : 2);
}

bool
rig_end(struct rig *k, pid_t pid, uint64_t n, const struct rig_line *l)
{
    int status;
    (void)k;
    if (waitpid(pid, &status, 0) != pid)
        rig_fail("the child is lost");
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)
        return true;
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        rig_fail("\"%s\" at point %lu: the child ended with status %x", l->text, (unsigned long)n,
            status);
    return false;
}

bool
rig_die_at(struct rig *k, enum rig_slot slot, uint64_t n, const struct rig_line *l)
{
    return rig_end(k, rig_start(k, slot, false, n, l), n, l);
}

bool
rig_die_behind_commit(struct rig *k, enum rig_slot slot, uint64_t n, const struct rig_line *l)
{
    counts_from = has_committed;
    bool died = rig_die_at(k, slot, n, l);
    counts_from = NULL;
    return died;
}

const char *
rig_moment_name(enum rig_moment m)
{
    static const char *const names[RIG_MOMENTS] = {
        "idle", "active", "ticket drawn", "record published", "committed", "redo", "recovery"};
    return names[m];
}

void
rig_note_death(struct rig *k)
{
    k->deaths[atomic_load(&k->page->moment)]++;
}

/* The common shard too, whose id follows the others'. */
static void
enter_all(struct rig *k)
{
    uint16_t ids[SHM_SHARDS_MAX + 1];
    unsigned n = shm_region_common(&k->region) + 1;
    for (unsigned i = 0; i < n; i++)
        ids[i] = (uint16_t)i;
    shm_tx_enter_read(&k->engine.tx, ids, n);
}

void
rig_recover(struct rig *k)
{
    enter_all(k);
    shm_tx_leave_read(&k->engine.tx);
    for (unsigned slot = RIG_VICTIM; slot <= RIG_SECOND; slot++)
        if (!shm_recover_slot(&k->region, slot, atomic_load(&k->region.slots[slot].generation)))
            rig_fail("slot %u has another generation", slot);
}

/* As the housekeeper does when a slot has got a new owner. */
static void
forget_dead_observers(struct rig *k)
{
    struct shm_tx *tx = &k->engine.tx;
    for (uint16_t shard = 0; shard < k->region.nshards; shard++) {
        for (bool more = shm_observe_any(&k->region, shard); more;) {
            if (!shm_tx_begin(tx))
                rig_fail("the log's ring is full");
            shm_tx_enter(tx, &shard, 1);
            more = shm_observe_sweep(tx, shard, NULL);
            if (!shm_tx_commit(tx))
                rig_fail("observers cannot be removed");
        }
    }
}

void
rig_clear(struct rig *k)
{
    end_waiting(k);
    end_listening(k);
    forget_dead_observers(k);
    rig_do(k, "FLUSHALL; FUNCTION FLUSH; !reclaim-all; !db 0", NULL);
    if (atomic_exchange(&k->region.header->open_classes, 0) != 0) /* the end of !mix */
        shm_alloc_give_all_spare(&k->engine.tx, SHM_LOCK_PATIENT);
    uint64_t cursor = 0; /* what the housekeeper does: the index's spans leave quarantine */
    shm_span_audit(&k->region, &cursor, k->region.header->spans, shm_epoch_advance(&k->region));
    atomic_store(&page->clock_ms, CLOCK_START_MS);
    if (k->log.expected)
        rig_drain_log(k);
}

/* ---- digest and check --------------------------------------------------------------------------------------- */

struct digest {
    struct shm_region *r;
    uint64_t sum, key;
    unsigned shard, db;
    bool ordered;
};

static uint64_t
string_crc(uint64_t crc, const struct rdb_string *s)
{
    crc = crc64(crc, rdb_string_bytes(s), s->len);
    return crc64(crc, &s->len, sizeof s->len);
}

/* The order of a list's elements counts, and of a stream's parts. */
static bool
digest_piece(void *arg, const struct rdb_piece *p)
{
    struct digest *d = arg;
    bool named = p->kind >= RDB_PIECE_FIELD && p->kind != RDB_PIECE_ENTRY &&
        p->kind != RDB_PIECE_STREAM;
    uint64_t crc = crc64(d->key + 1, &p->kind, sizeof p->kind),
             numbers[4] = {p->count, p->id.ms, p->id.seq, (uint64_t)p->read};
    if (named && p->kind != RDB_PIECE_PENDING)
        crc = string_crc(crc, &p->name);
    if (p->kind <= RDB_PIECE_FIELD)
        crc = string_crc(crc, &p->value);
    if (p->kind == RDB_PIECE_PART && p->part == RDB_MODULE_STRING)
        crc = string_crc(crc, &p->value);
    if (p->kind == RDB_PIECE_SCORED || (p->kind == RDB_PIECE_PART && p->part == RDB_MODULE_DOUBLE))
        crc = crc64(crc, &p->score, sizeof p->score);
    if (p->kind >= RDB_PIECE_ENTRY)
        crc = crc64(crc, numbers, sizeof numbers);
    d->sum += crc;
    d->key += d->ordered;
    return true;
}

static void
digest_entry(struct digest *d, struct shm_entry_sh *e)
{
    struct string_view key;
    struct type_at v;
    struct type_sink to = {.piece = digest_piece, .arg = d};
    int64_t facts[3] = {shm_entry_expiry(e), d->db, shm_entry_type(e)};
    type_string_view_key(&key, d->r, e);
    if (shm_entry_klen(e) > sizeof BYSTANDER_KEYS - 1 &&
        !memcmp(shm_entry_key(e), BYSTANDER_KEYS, sizeof BYSTANDER_KEYS - 1))
        return;
    d->key = crc64(view_crc(7, &key), facts, sizeof facts);
    d->sum += d->key;
    d->ordered = shm_entry_type(e) == SHM_TYPE_LIST || shm_entry_type(e) == SHM_TYPE_STREAM;
    type_at_open(&v, d->r, d->shard, e);
    xassert(type_row(e)->give(&v, &to));
    type_sink_free(&to);
}

static void
digest_segment(void *arg, struct shm_segment_sh *s)
{
    struct digest *d = arg;
    for (unsigned b = 0; b < s->buckets; b++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++)
            if (s->bucket[b].slot[i])
                digest_entry(d, shm_at(d->r, s->bucket[b].slot[i] << 16 >> 16));
}

static uint64_t
digest_locked(struct rig *k)
{
    struct digest d = {.r = &k->region};
    for (d.shard = 0; d.shard < k->region.nshards; d.shard++) {
        for (d.db = 0; d.db < k->region.trees; d.db++) {
            struct shm_tree t = shm_tree_of_db(&k->region, d.shard, d.db);
            uint64_t cursor = (uint64_t)d.shard << (64 - k->region.shard_bits);
            while (shm_table_walk(&t, &cursor, digest_segment, &d))
                ;
        }
    }
    struct buf indexes = {0};
    search_files_write(&k->region, &indexes);
    d.sum += crc64(0, indexes.data, indexes.len);
    buf_destroy(&indexes);
    return d.sum + listeners_state(k) + waiting_state(k) * 0x9E3779B97F4A7C15ull;
}

uint64_t
rig_digest(struct rig *k)
{
    enter_all(k);
    uint64_t sum = digest_locked(k);
    shm_tx_leave_read(&k->engine.tx);
    return sum;
}

uint64_t
rig_check(struct rig *k, const char *what)
{
    struct shm_check_result result;
    enter_all(k);
    bool ok = shm_check_region(&k->region, type_value_check, &result);
    uint64_t sum = digest_locked(k);
    shm_tx_leave_read(&k->engine.tx);
    if (!ok)
        rig_fail(
            "%s: %lu faults in the region: %s", what, (unsigned long)result.faults, result.first);
    if (page->fault[0])
        rig_fail("%s: bystander: %s", what, page->fault);
    return sum;
}

/* ---- the log ------------------------------------------------------------------------------------------------ */

void
rig_drain_log(struct rig *k)
{
    const struct shm_record_sh *rec;
    for (unsigned spins = 0;;) {
        enum shm_ring_result got = shm_ring_next(&k->log, &rec);
        if (got == SHM_RING_EMPTY && shm_ring_release(&k->log, k->log.cursor, k->log.spilled))
            return;
        if (got == SHM_RING_HOLE)
            k->holes++;
        if ((got == SHM_RING_WAIT || got == SHM_RING_EMPTY) && ++spins > 10000000)
            rig_fail("the log stands still at ticket %lu", (unsigned long)k->log.expected);
        if (got == SHM_RING_RECORD) {
            k->records[k->log.at]++;
            shm_ring_pass(&k->log);
            spins = 0;
        }
    }
}
