/* exec_cost.c - what a request costs between the parsed bytes and the reply, without sockets.
 *
 *     exec_cost [cluster] [KEYS [ROUNDS [KIND [RULE ...]]]]    KIND: a name from the table below; all without
 *
 * With `cluster` the server is a node of one, and has all slots. Requests that are asked for the slots of their keys are
 * left out: here is nobody to answer.
 *
 * With rules, as ACL SETUSER takes them, the client is a user who was changed so; without, nobody has ever changed one.
 *
 * Fills a region of its own with KEYS keys or members (default 1,000,000), then runs batches of requests for random ones
 * as a worker does (parse, look ahead, run) and prints nanoseconds a request: the least of ROUNDS (default 150), which is
 * what the machine's other work disturbs least. Used to judge changes of the hot path; serves no clients. scripts/build
 * lets the compiler count what runs here, so a command that should be laid out as a common one needs a line in the table.
 * Without KIND it also runs the applications of training.h, unmeasured.
 *
 * `scripts/bench instructions` counts instructions, which do not depend on the machine's other work: callgrind counts what
 * runs below run_batch, and that is divided by the 12,800 requests of a round. To see where they go, by function:
 *
 *     valgrind --tool=callgrind --toggle-collect=run_batch --callgrind-out-file=counts exec_cost 1000 1 KIND
 *     callgrind_annotate counts
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "runtime/acl/acl_store.h"
#include "lib/base/ticks.h"
#include "runtime/call/command_table.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/memory/evict.h"
#include "runtime/server/control.h"
#include "runtime/value/type_value.h"
#include "tests/bench/training.h"

#define BATCH 32
#define CACHE_BYTES (4 << 20) /* the maxmemory of the kinds that evict */
#define BATCHES 400 /* of a round */
#define TRAINING_JOBS 2000 /* for each round */
#define AT_ONCE 100 /* batches whose requests are written before the first is run */

static struct shm_region region;
static struct engine engine;
static uint64_t all_slots[SHM_KEYSLOTS / 64];
static uint64_t state = 88172645463325252ull;

static uint64_t
random_below(uint64_t n)
{
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return state % n;
}

static double
now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t); /* other work on the core does not count */
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

/* A word's "%" stands for a number below KEYS in twelve digits, "#" for one in as many as it has, "^" for one that is new. */
#define BYTES_16 "0123456789abcdef"
#define BYTES_64 BYTES_16 BYTES_16 BYTES_16 BYTES_16
#define WORDS_MAX 12
#define NO_LIMIT 0
#define FAR_LIMIT (1ll << 30)

struct words {
    const char *word[WORDS_MAX]; /* NULL ends them */
};

static const struct words strings = {{"SET", "key:%", BYTES_64}}, small_hashes = {{"HSET", "hey:%", "f#", BYTES_16}},
                          hash = {{"HSET", "hash", "f:%", BYTES_16}}, set = {{"SADD", "set", "m:%"}},
                          sorted_set = {{"ZADD", "zset", "#", "m:%"}}, list = {{"RPUSH", "list", "xxx"}};

#define DOCUMENT "{\"id\":#,\"lines\":[{\"sku\":\"s-7\",\"price\":7.5},{\"sku\":\"s-8\",\"price\":18.5}],\"paid\":true}"
static const struct words documents = {{"JSON.SET", "doc:%", "$", DOCUMENT}},
                          object = {{"JSON.MERGE", "object", "$", "{\"m#\":1}"}};
static const struct words filter = {{"BF.RESERVE", "filter", "0.001", "1000000"}}, sketch = {{"CMS.INITBYDIM", "sketch", "2000", "7"}},
                          top = {{"TOPK.RESERVE", "top", "10", "2000", "7", "0.9"}}, digest = {{"TDIGEST.CREATE", "digest"}},
                          observations = {{"TDIGEST.ADD", "digest", "#.37"}};
/* The second prefix begins with the same byte as the keys of small_hashes. */
static const struct words other_index = {{"FT.CREATE", "other", "PREFIX", "1", "item:", "SCHEMA", "f3", "TAG"}},
                          similar_index = {{"FT.CREATE", "similar", "PREFIX", "1", "hat:", "SCHEMA", "f3", "TAG"}};

/* Kinds of requests, and what is there before: the request `make` once, and one of `fill` for each number below KEYS. */
static const struct kind {
    const char *name;
    struct words request;
    const struct words *fill;
    int64_t maxmemory;
    const struct words *make;
} kinds[] = {
    /* These come first, because they would evict the keys of other kinds. */
    {"SET-evicting-lru", {{"SET", "cached:^", BYTES_16}}, NULL, CACHE_BYTES, NULL},
    {"SET-evicting-lrfu", {{"SET", "cached:^", BYTES_16}}, NULL, CACHE_BYTES, NULL},
    {"GET", {{"GET", "key:%"}}, &strings, NO_LIMIT, NULL},
    {"SET", {{"SET", "key:%", BYTES_64}}, &strings, NO_LIMIT, NULL},
    {"SET-maxmemory", {{"SET", "key:%", BYTES_64}}, &strings, FAR_LIMIT, NULL},
    {"SET-EX", {{"SET", "key:%", BYTES_64, "EX", "1000"}}, &strings, NO_LIMIT, NULL},
    {"EXPIRE", {{"EXPIRE", "key:%", "100000"}}, &strings, NO_LIMIT, NULL},
    {"EXISTS", {{"EXISTS", "key:%"}}, &strings, NO_LIMIT, NULL},
    {"MGET", {{"MGET", "key:%", "key:%", "key:%", "key:%", "key:%", "key:%", "key:%", "key:%", "key:%", "key:%"}}, &strings, NO_LIMIT, NULL},
    {"INCR", {{"INCR", "count:%"}}, NULL, NO_LIMIT, NULL},
    {"HGET", {{"HGET", "hey:%", "f3"}}, &small_hashes, NO_LIMIT, NULL},
    {"HSET", {{"HSET", "hey:%", "f3", BYTES_16}}, &small_hashes, NO_LIMIT, NULL},
    {"HSET-large", {{"HSET", "hash", "f:%", BYTES_16}}, &hash, NO_LIMIT, NULL},
    {"SADD", {{"SADD", "set", "m:%"}}, &set, NO_LIMIT, NULL},
    {"SISMEMBER", {{"SISMEMBER", "set", "m:%"}}, &set, NO_LIMIT, NULL},
    {"ZADD", {{"ZADD", "zset", "#", "m:%"}}, &sorted_set, NO_LIMIT, NULL},
    {"ZADD-fraction", {{"ZADD", "zset", "#.25", "m:%"}}, &sorted_set, NO_LIMIT, NULL},
    {"ZSCORE", {{"ZSCORE", "zset", "m:%"}}, &sorted_set, NO_LIMIT, NULL},
    {"RPUSH", {{"RPUSH", "list", "xxx"}}, &list, NO_LIMIT, NULL},
    {"LMOVE", {{"LMOVE", "list", "list", "LEFT", "RIGHT"}}, &list, NO_LIMIT, NULL},
    {"LRANGE", {{"LRANGE", "list", "0", "99"}}, &list, NO_LIMIT, NULL},
    {"XADD", {{"XADD", "stream", "*", "f", "v"}}, NULL, NO_LIMIT, NULL},
    {"JSON.SET", {{"JSON.SET", "doc:%", "$", DOCUMENT}}, &documents, NO_LIMIT, NULL},
    {"JSON.GET", {{"JSON.GET", "doc:%"}}, &documents, NO_LIMIT, NULL},
    {"JSON.GET-filter", {{"JSON.GET", "doc:%", "$.lines[?(@.price>15)].sku"}}, &documents, NO_LIMIT, NULL},
    {"JSON.NUMINCRBY", {{"JSON.NUMINCRBY", "doc:%", "$.lines[1].price", "1"}}, &documents, NO_LIMIT, NULL},
    {"JSON.GET-member", {{"JSON.GET", "object", "$.m#"}}, &object, NO_LIMIT, NULL},
    {"BF.ADD", {{"BF.ADD", "filter", "item:^"}}, NULL, NO_LIMIT, &filter},
    {"CMS.INCRBY", {{"CMS.INCRBY", "sketch", "item:%", "1"}}, NULL, NO_LIMIT, &sketch},
    {"TOPK.ADD", {{"TOPK.ADD", "top", "item:%"}}, NULL, NO_LIMIT, &top},
    {"TDIGEST.ADD", {{"TDIGEST.ADD", "digest", "#.37"}}, NULL, NO_LIMIT, &digest},
    {"TDIGEST.QUANTILE", {{"TDIGEST.QUANTILE", "digest", "0.9"}}, &observations, NO_LIMIT, &digest},
    {"EVAL", {{"EVAL", "return redis.call('INCR', KEYS[1])", "1", "count:%"}}, NULL, NO_LIMIT, NULL},
    {"PUBLISH", {{"PUBLISH", "channel", "message"}}, NULL, NO_LIMIT, NULL},
    {"PING", {{"PING"}}, NULL, NO_LIMIT, NULL},
    /* Keys outside of an index. These come last, because the indexes stay. */
    {"HSET-beside-index", {{"HSET", "hey:%", "f3", BYTES_16}}, &small_hashes, NO_LIMIT, &other_index},
    {"HSET-beside-similar", {{"HSET", "hey:%", "f3", BYTES_16}}, &small_hashes, NO_LIMIT, &similar_index},
};
#define KINDS (sizeof kinds / sizeof kinds[0])

/* Does a node of a cluster ask each such request for its keys' slots (exec_slots_must_ask)? */
static bool
asks_for_slots(const struct kind *k)
{
    const struct command_row *row = command_find(k->request.word[0], strlen(k->request.word[0]));
    return (row->flags & (CMD_MOVABLE_KEYS | CMD_NOT_KEYS)) || (row->first != 0 && row->last != 1);
}

/* Appends a request; `next` tells its numbers, NULL: they are random. */
static void
add_request(struct buf *in, const struct words *w, unsigned keys, const unsigned *next)
{
    static unsigned serial;
    int n = 0;
    while (n < WORDS_MAX && w->word[n])
        n++;
    buf_printf(in, "*%d\r\n", n);
    for (int i = 0; i < n; i++) {
        char text[128];
        size_t at = strcspn(w->word[i], "%#^"), len = strlen(w->word[i]);
        unsigned number = w->word[i][at] == '^' ? serial++ : next ? *next : (unsigned)random_below(keys);
        if (at == len)
            snprintf(text, sizeof text, "%s", w->word[i]);
        else
            snprintf(text, sizeof text, "%.*s%0*u%s", (int)at, w->word[i], w->word[i][at] == '%' ? 12 : 1, number,
                w->word[i] + at + 1);
        buf_printf(in, "$%zu\r\n%s\r\n", strlen(text), text);
    }
}

/* Runs one batch of what is in the buffer. */
static void
fill_batch(struct session *s, struct resp_parser *p, struct buf *in, struct buf *out)
{
    const struct resp_limits limits = {.bulk_max = RESP_BULK_DEFAULT_MAX};
    struct resp_request request[BATCH];
    int n = 0;
    while (n < BATCH && resp_parse(p, in, &limits, &request[n]) == RESP_PARSE_REQUEST)
        n++;
    exec_ahead_begin(&engine);
    exec_ahead_add(&engine, s, request, n);
    exec_ahead_prefetch(&engine);
    for (int i = 0; i < n; i++) {
        struct resp_out o = {.buf = out, .version = 2};
        while (exec_run(&engine, s, request[i].argc, request[i].argv, &o) == EXEC_AGAIN)
            shm_region_commit(&region, 8);
    }
    resp_parser_release(p, in);
}

/* The same for requests that are measured: a function of its own in every build, where callgrind counts. */
static __attribute__((noipa)) void
run_batch(struct session *s, struct resp_parser *p, struct buf *in, struct buf *out)
{
    fill_batch(s, p, in, out);
}

/* Runs one request. Its reply is an error if an earlier kind has made the same key. */
static void
make(struct session *s, const struct words *w)
{
    struct resp_parser p;
    struct buf in = {0}, out = {0};
    resp_parser_init(&p);
    add_request(&in, w, 1, NULL);
    fill_batch(s, &p, &in, &out);
    buf_destroy(&in);
    buf_destroy(&out);
    resp_parser_destroy(&p);
}

/* One round; `fill`: instead a request for each number below keys. Nanoseconds a request. */
static double
measure(struct session *s, const struct words *w, unsigned keys, bool fill)
{
    struct resp_parser p;
    struct buf in, out;
    unsigned batches = fill ? (keys + BATCH - 1) / BATCH : BATCHES, next = 0;
    double spent = 0;
    resp_parser_init(&p);
    buf_init(&in);
    buf_init(&out);
    for (unsigned b = 0; b < batches; b += AT_ONCE) {
        for (unsigned i = 0; i < BATCH * AT_ONCE; i++, next++)
            add_request(&in, w, keys, fill ? &next : NULL);
        double from = now_ns();
        while (buf_pending(&in) > 0) {
            (fill ? fill_batch : run_batch)(s, &p, &in, &out);
            if (out.data[0] == '-') {
                fprintf(stderr, "error reply: %.80s\n", out.data);
                exit(1);
            }
            buf_clear(&out, SIZE_MAX);
        }
        spent += now_ns() - from;
    }
    buf_destroy(&in);
    buf_destroy(&out);
    resp_parser_destroy(&p);
    return spent / batches / BATCH;
}

static void
set_limit(int64_t maxmemory, enum evict_policy policy)
{
    config_put(&engine.control->config.live, PARAM_MAXMEMORY, &(struct param_value){.number = maxmemory});
    config_put(&engine.control->config.live, PARAM_MAXMEMORY_POLICY, &(struct param_value){.number = policy});
    evict_refresh(&engine, 0);
}

/* Stores keys until the first ones are evicted. */
static void
fill_cache(struct session *s, const struct kind *k)
{
    set_limit(CACHE_BYTES, strstr(k->name, "lrfu") ? EVICT_ALLKEYS_LRFU : EVICT_ALLKEYS_LRU);
    /* No loop begins new turns here, so eviction must not run out of time. */
    config_put(&engine.control->config.live, PARAM_MAXMEMORY_EVICTION_TENACITY, &(struct param_value){.number = 100});
    for (uint32_t now_s = 0; engine.exec.evicted == 0; evict_refresh(&engine, ++now_s))
        measure(s, &k->request, 1, true);
}

/* The default user gets these rules. */
static void
change_user(struct session *s, int rules, char **rule)
{
    struct resp_arg argv[32] = {{.data = "ACL", .len = 3}, {.data = "SETUSER", .len = 7}, {.data = "default", .len = 7}};
    struct buf reply;
    struct resp_out o = {.buf = &reply, .version = 2};
    for (int i = 0; i < rules && i < 29; i++)
        argv[3 + i] = (struct resp_arg){.data = rule[i], .len = strlen(rule[i])};
    buf_init(&reply);
    atomic_store(&acl_shared(engine.control)->swept[0], UINT64_MAX); /* there are no other clients to look at */
    if (exec_run(&engine, s, 3 + (rules < 29 ? rules : 29), argv, &o) == EXEC_AGAIN || reply.data[0] != '+') {
        fprintf(stderr, "the user cannot be changed: %.80s\n", reply.data ? reply.data : "");
        exit(1);
    }
    buf_destroy(&reply);
}

int
main(int argc, char **argv)
{
    bool cluster = argc > 1 && strcmp(argv[1], "cluster") == 0;
    argc -= cluster;
    argv += cluster;
    unsigned keys = argc > 1 ? (unsigned)atoi(argv[1]) : 1000000, rounds = argc > 2 ? (unsigned)atoi(argv[2]) : 150;
    char path[PATH_MAX];
    struct shm_error e;
    snprintf(path, sizeof path, "%s/kvstash-bench-%d", getenv("KVTEST_REGIONS") ?: "/dev/shm", (int)getpid());
    struct shm_region_options o = {.path = path, .bytes = 2ull << 30, .shards = 64, .databases = 16, .slots = 4,
        .shared_bytes = control_bytes(1, 16), .hugepages = SHM_HUGEPAGES_AUTO, .cluster = cluster};
    if (!shm_region_create(&region, &o, &e)) {
        fprintf(stderr, "%s\n", e.text);
        return 1;
    }
    unlink(path);
    type_value_init();
    shm_region_commit(&region, 16);
    if (!engine_open(&engine, &region, 0))
        return 1;
    engine.control->ns_per_tick = ticks_measure();
    engine.control->workers = 1;
    memset(all_slots, 0xFF, sizeof all_slots);
    engine.exec.own_slots = cluster ? all_slots : NULL;
    struct session s = {.id = 1, .resp = 2, .flags = SESSION_AUTHENTICATED};
    config_defaults(&engine.control->config.live);
    config_put(&engine.control->config.live, PARAM_SAVE, &(struct param_value){0}); /* no persister is there to save */
    /* On a busy machine the slow log would get entries, and their instructions would count. */
    config_put(&engine.control->config.live, PARAM_SLOWLOG_LOG_SLOWER_THAN, &(struct param_value){.number = 600000000});
    if (argc > 4)
        change_user(&s, argc - 4, argv + 4);
    if (argc <= 3 && !cluster)
        training_run(&engine, rounds * TRAINING_JOBS);
    const struct words *filled = NULL;
    unsigned found = 0;
    for (const struct kind *k = kinds; k < kinds + KINDS; k++) {
        double best = 1e18;
        if (argc > 3 && strcmp(argv[3], k->name) != 0)
            continue;
        found++;
        if (cluster && asks_for_slots(k))
            continue;
        if (k->make)
            make(&s, k->make);
        if (k->fill && k->fill != filled)
            measure(&s, k->fill, keys, true);
        filled = k->fill ? k->fill : filled;
        set_limit(k->maxmemory, EVICT_NEVER);
        if (k->maxmemory == CACHE_BYTES)
            fill_cache(&s, k);
        for (unsigned r = 0; r < rounds; r++) {
            double t = measure(&s, &k->request, keys, false);
            best = t < best ? t : best;
        }
        set_limit(NO_LIMIT, EVICT_NEVER);
        printf("%s: %.1f ns a request\n", k->name, best);
    }
    if (found == 0) {
        fprintf(stderr, "no kind of request is named %s; there are", argv[3]);
        for (const struct kind *k = kinds; k < kinds + KINDS; k++)
            fprintf(stderr, " %s", k->name);
        fprintf(stderr, "\n");
    }
    return found == 0;
}
