/* cooler_main.c - the main loop of the cooler, the process that compresses idle values. It decides
 * when to work, and reports to writers at a memory limit whether compression can help.
 *
 * The master starts it while cold-compression is on (master/supervise/vacant.h). It earns 2 % of a
 * core, and may save up a few seconds of that. Work is free of charge while memory is short and
 * compression frees some. A stretch of work that gains nothing ends the writers' wait
 * (runtime/memory/cold.h).
 *
 * Like the indexer, it has no log ring and stays outside of the region's epochs.
 *
 * Process: the cooler. Locks: see cooler_pass.h. Crash: the successor begins a new pass.
 */
#include <poll.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/slice.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/server/process.h"
#include "runtime/server/sealed.h"
#include "runtime/server/usage.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_gate.h"
#include "worker/cooler/cooler_pass.h"

#define MS 1000000LL
#define TURN_NS (2 * MS)
#define CORE_PART 50                /* it earns 1/50 of a core */
#define CREDIT_MAX_NS (5000 * MS)   /* the most that it saves up */
#define REST_FACTOR (2 * CORE_PART) /* times a pass's scan, so that credit grows */
#define REST_MIN_NS (250 * MS)
#define ASKED_NS (100 * MS) /* how long a waiting writer's request counts */
#define USAGE_NS (250 * MS)
#define IDLE_SLEEP_MS 25
#define RETRY_SLEEP_MS 1
/* A stretch ends after so much work, or after so many passes: one that notices other values, one
 * that samples them, and one that packs them. 200 ms are too short for three passes over 40,000
 * keys. */
#define STRETCH_NS (1500 * MS)
#define STRETCH_PASSES 3u
#define GAIN_BYTES (256u << 10) /* that a stretch has to save, */
#define GAIN_PART 256u          /* or this part of all data */

struct cooler {
    struct engine engine;
    const struct heritage *heritage;
    struct cooler_pass pass;
    unsigned fullness[COLD_LIMITS];
    bool is_pressed[COLD_LIMITS];
    bool hurries;                         /* in the last turn */
    int64_t credit_ns, earned_ns, cpu_ns; /* the latter two: when the credit was last updated */
    int64_t pass_cpu_ns, rests_ns, usage_ns;
    struct {
        int64_t ns;
        unsigned shards;
        uint64_t saved_bytes;
    } stretch;
};

static int64_t
cpu_time_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return t.tv_sec * 1000 * MS + t.tv_nsec;
}

/* Marks for the walk where memory is short. True: compression may help there, so the cooler
 * hurries. */
static bool
check_memory_limits(struct cooler *c, int64_t now_ns)
{
    const struct engine *e = &c->engine;
    struct cold_sh *sh = cold_shared(e->control);
    bool *is_db_pressed = c->pass.walk.is_pressed, hurries = false;
    for (unsigned i = 0; i < cold_limits(e); i++) {
        c->fullness[i] = cold_fullness(e, i, 0);
        c->is_pressed[i] = c->fullness[i] > COLD_PRESSED ||
            now_ns - atomic_load(&sh->limit[i].asked_ns) < ASKED_NS;
        const unsigned most = c->is_pressed[i] ? c->fullness[i] : 0;
        if (atomic_load(&sh->limit[i].exhausted) > most)
            atomic_store(&sh->limit[i].exhausted, most);
        hurries |= c->is_pressed[i] && cold_may_gain(e, i, c->fullness[i]);
    }
    memset(is_db_pressed, c->is_pressed[COLD_LIMIT_MAXMEMORY] || c->is_pressed[COLD_LIMIT_REGION],
        e->region->databases);
    for (unsigned i = COLD_LIMIT_DATABASES; i < cold_limits(e); i++)
        is_db_pressed[e->exec.limits.at[i - COLD_LIMIT_DATABASES].db] |= c->is_pressed[i];
    return hurries;
}

static void
begin_stretch(struct cooler *c)
{
    memset(&c->stretch, 0, sizeof c->stretch);
    atomic_store(&cold_shared(c->engine.control)->warmed_bytes, 0);
}

static void
end_stretch(struct cooler *c, bool gains)
{
    struct cold_sh *sh = cold_shared(c->engine.control);
    for (unsigned i = 0; i < cold_limits(&c->engine); i++)
        atomic_store(&sh->limit[i].exhausted, gains || !c->is_pressed[i] ? 0 : c->fullness[i]);
    begin_stretch(c);
}

/* Compressing values that readers have decompressed meanwhile counts as no gain. Otherwise readers
 * would keep the cooler at full speed for ever. */
static void
judge_stretch(struct cooler *c)
{
    const struct shm_region *r = c->engine.region;
    const uint64_t part = room_used_bytes(r) / GAIN_PART;
    const uint64_t warmed = atomic_load(&cold_shared(c->engine.control)->warmed_bytes);
    if (c->stretch.saved_bytes > warmed + (part < GAIN_BYTES ? part : GAIN_BYTES))
        end_stretch(c, true);
    else if (c->stretch.ns > STRETCH_NS || c->stretch.shards >= STRETCH_PASSES * r->nshards)
        end_stretch(c, false);
}

static void
begin_rest(struct cooler *c, bool is_long)
{
    /* Time under a lock includes the time in which others had the processor. */
    const int64_t cpu_ns = cpu_time_ns() - c->pass_cpu_ns, locked_ns = c->pass.walk.locked_ns;
    const int64_t rest_ns = REST_FACTOR * (locked_ns < cpu_ns ? locked_ns : cpu_ns);
    c->rests_ns = clock_ns() + (is_long && rest_ns > REST_MIN_NS ? rest_ns : REST_MIN_NS);
    c->pass_cpu_ns += cpu_ns;
    c->pass.walk.locked_ns = 0;
}

/* False: a lock is busy, or memory is short. */
static bool
cooler_work(struct cooler *c, int64_t begin_ns)
{
    const uint64_t *saved = &c->pass.walk.tally.saved_bytes;
    enum cooler_step step;
    do {
        const uint64_t before = c->pass.runs ? *saved : 0;
        step = cooler_pass_step(&c->pass);
        c->stretch.saved_bytes += c->pass.runs && *saved > before ? *saved - before : 0;
        c->stretch.shards += step == COOLER_SHARD || step >= COOLER_PASS;
    } while ((step == COOLER_MORE || step == COOLER_SHARD) && clock_ns() - begin_ns < TURN_NS);
    if (step >= COOLER_PASS)
        begin_rest(c, step == COOLER_PASS_REST);
    if (step == COOLER_LATER && c->engine.tx.want == SHM_WANT_LIMIT)
        room_ask_sparing_keys(&c->engine, 0);
    const int64_t cpu_ns = cpu_time_ns() - c->cpu_ns; /* capped, because training takes long */
    c->stretch.ns += cpu_ns < TURN_NS ? cpu_ns : TURN_NS;
    c->stretch.ns += step == COOLER_LATER ? RETRY_SLEEP_MS * MS : 0;
    if (step == COOLER_TRAINED)
        end_stretch(c, true);
    else if (!c->pass.train.dictionary)
        judge_stretch(c);
    return step != COOLER_LATER;
}

static void
update_credit(struct cooler *c, bool is_free)
{
    const int64_t now_ns = clock_ns(), cpu_ns = cpu_time_ns();
    c->credit_ns += (now_ns - c->earned_ns) / CORE_PART - (is_free ? 0 : cpu_ns - c->cpu_ns);
    c->credit_ns = c->credit_ns < CREDIT_MAX_NS ? c->credit_ns : CREDIT_MAX_NS;
    c->earned_ns = now_ns;
    c->cpu_ns = cpu_ns;
}

static void
cooler_sleep(struct cooler *c, int ms)
{
    struct pollfd orders = {.fd = c->heritage->orders, .events = POLLIN};
    if (clock_ns() - c->usage_ns > USAGE_NS) {
        c->usage_ns = clock_ns();
        engine_publish(&c->engine);
        usage_publish(&c->engine);
        sealed_log_blocked();
    }
    poll(&orders, 1, ms);
}

static void
cooler_turn(struct cooler *c)
{
    struct engine *e = &c->engine;
    const int64_t now_ns = clock_ns();
    process_turned(&e->region->slots[e->slot]);
    atomic_store(&cold_shared(e->control)->alive_ns, now_ns);
    evict_refresh(e, (uint32_t)(clock_wall_ms() / 1000));
    const uint64_t lacked_bytes = atomic_exchange(&cold_shared(e->control)->lacked_bytes, 0);
    if (lacked_bytes > 0)
        room_ask(e, lacked_bytes);
    const bool hurries = check_memory_limits(c, now_ns);
    if (hurries && !c->hurries) /* unhurried work does not predict the gain now */
        begin_stretch(c);
    c->hurries = hurries;
    const bool is_due = hurries || (now_ns >= c->rests_ns && c->credit_ns > 0);
    if (!is_due || !shm_gate_is_open(e->region))
        cooler_sleep(c, IDLE_SLEEP_MS);
    else if (!cooler_work(c, now_ns))
        cooler_sleep(c, RETRY_SLEEP_MS);
    update_credit(c, hurries);
}

bool
cooler_main(const struct heritage *h, unsigned slot)
{
    static struct cooler c; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    if (!engine_open(&c.engine, h->region, slot))
        never_reached("out of memory for the command context of a new process");
    c.heritage = h;
    c.pass.walk.engine = &c.engine;
    c.earned_ns = c.pass.guessed_ns = clock_ns();
    c.credit_ns = CREDIT_MAX_NS;
    c.engine.tx.gate = SHM_TX_TURNS_BACK;
    shm_headroom_set_rank(SHM_RANK_INDEX); /* it needs a new block before it frees the old one */
    slice_set(SLICE_LONG);                 /* yields to a worker that wakes on its core */
    shm_crash_watch(&cold_shared(c.engine.control)->crash_asked);
    sealed_start(&c.engine);
    process_up(h, slot);
    while (process_orders(h) == PROCESS_GO_ON && cold_is_on(&c.engine))
        cooler_turn(&c);
    cold_withdraw_reports(&c.engine);
    atomic_store(&cold_shared(c.engine.control)->alive_ns, 0);
    engine_close(&c.engine);
    process_end(h, slot);
}
