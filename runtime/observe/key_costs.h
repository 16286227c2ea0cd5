/* key_costs.h - finds the keys that cost the most time and the most bytes, for HOTKEYS.
 *
 * During a run, workers time each command alone, and add the samples of hot_keys.h here. So the
 * numbers are estimates. Without a run it costs nothing. Commands without keys count nowhere; the
 * keys of one command share its cost; keys of the same name in several databases count as one.
 *
 * Each metric has room for KEY_COSTS_KEPT keys. A new key takes the place of the lowest, and
 * inherits its rank (Space-Saving, by Metwally, Agrawal and El Abbadi). So a key stays if it has
 * more than one part in KEY_COSTS_KEPT of the total. Its reported cost has nothing inherited.
 *
 * Process: workers. Locks: each function takes the registry LATENCY. Crash: a run outlives workers,
 * and may miss a sample. A restart or an upgrade of the server forgets it.
 */
#ifndef KVSTASH_OBSERVE_KEY_COSTS_H
#define KVSTASH_OBSERVE_KEY_COSTS_H

#include "lib/base/slot_set.h"
#include "runtime/call/cmd.h"
#include "runtime/server/usage.h"

#define KEY_COSTS_KEPT 256u
#define KEY_COSTS_NAME_MAX 256u /* bytes of a key that are kept */
#define KEY_COSTS_TOP_MAX 64u   /* keys of one report */

enum key_metric { KEY_METRIC_NS, KEY_METRIC_BYTES, KEY_METRICS };

/* The arguments of HOTKEYS START. */
struct key_costs_plan {
    bool wants[KEY_METRICS];
    int64_t count;       /* keys to report, 1 to KEY_COSTS_TOP_MAX */
    int64_t ratio;       /* the report divides the costs of keys by it */
    int64_t duration_ms; /* 0: until key_costs_stop */
    bool has_slots;      /* only keys of `slots` count */
    struct slot_set slots;
};

struct key_costs_run {
    struct key_costs_plan plan;
    bool is_active; /* only in a copy */
    int64_t start_wall_ms, elapsed_ms;
    struct usage_cpu cpu;                             /* of all processes, during the run */
    uint64_t all[KEY_METRICS], selected[KEY_METRICS]; /* of all slots, and of the plan's */
    uint64_t own_ns;                                  /* spent in key_costs_add */
};

struct key_cost {
    uint64_t cost;
    uint32_t len; /* of name */
    char name[KEY_COSTS_NAME_MAX];
};

/* The keys of each metric, the costliest first. */
struct key_costs_top {
    unsigned n[KEY_METRICS];
    struct key_cost key[KEY_METRICS][KEY_COSTS_TOP_MAX];
};

enum key_costs_start { KEY_COSTS_STARTED, KEY_COSTS_IS_ACTIVE, KEY_COSTS_NO_MEMORY };

/* Begins a run, in the place of one that has ended. */
enum key_costs_start key_costs_start(struct engine *e, const struct key_costs_plan *plan);
/* False: no run was active. */
bool key_costs_stop(struct engine *e);
/* Forgets the last run. False: it is active, and stays. */
bool key_costs_reset(struct engine *e);
/* Copies the last run, and its keys unless `top` is NULL. False: there is none. */
bool key_costs_report(struct engine *e, struct key_costs_run *run, struct key_costs_top *top);

/* Differs from run to run, and is not 0 during one. Takes no lock. */
uint64_t key_costs_run_number(const struct engine *e);
/* Adds a sample. c has keys; the costs are those of all commands that it stands for. */
void key_costs_add(const struct cmd *c, uint64_t ns, uint64_t bytes);

#endif
