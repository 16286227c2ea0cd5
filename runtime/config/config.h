/* config.h - the values of all parameters, shared by all processes of a server.
 *
 * They lie in the control page. A number is one atomic word, read directly by whoever needs it (config_number: one relaxed
 * load); a text is read under the lock CONFIG, but whether it is empty can be seen without (its number is its length). A
 * change is built aside in `next`, published with one store (`next_whole`), and then copied to where it is read; who
 * takes the lock after a death in the middle finishes the copy. So a change of several parameters is done or not done.
 *
 * The master fills a private struct config_sh from defaults, file, environment and command line before there is a region.
 *
 * Process: all read; workers and the housekeeper change. Locks: registry CONFIG. Crash: see above.
 */
#ifndef KVSTASH_SERVER_CONFIG_H
#define KVSTASH_SERVER_CONFIG_H

#include <stdatomic.h>

#include "runtime/config/param.h"

#define CONFIG_IDLE_TEXT "%s is '%s', which is kept and shown, but has no effect in this version: %s" /* name, value, what it is for */
#define CONFIG_NUMBERS (PARAM_COUNT + PARAM_OUTPUT_CLASSES * 3)

/* One value of everything. */
struct config_sh {
    _Alignas(64) _Atomic int64_t number[CONFIG_NUMBERS]; /* by enum param_id; behind them the output limits */
    char text[PARAM_TEXTS][PARAM_TEXT_MAX];
};

#define CONFIG_NOTE_BYTES 32768u

/* What files and options have said, for a start after a crash (master/settings/carried.h). Only the master uses it. The layout lasts through
 * upgrades. */
struct config_note_sh {
    _Atomic uint64_t now; /* copy[now % 2] counts */
    struct {
        uint64_t len; /* 0: there is no note */
        char text[CONFIG_NOTE_BYTES];
    } copy[2];
};

/* The part of the control page; zero at creation. */
struct config_page_sh {
    struct config_sh live;              /* C: written under the lock, numbers read by all; a stale read is one that came earlier */
    struct config_sh next;              /* under the lock */
    _Atomic uint32_t next_whole;        /* 1: next is to become live */
    _Atomic uint64_t generation;        /* raised by each change */
    _Atomic uint8_t told[PARAM_COUNT];  /* C: 1: the log has said that this parameter has no effect */
    struct config_sh reload;            /* Q: what the master read anew; the housekeeper makes the marked ones live */
    uint8_t reload_marked[PARAM_COUNT];
    _Atomic uint32_t reload_whole;      /* 1: written by the master, 0: taken by the housekeeper */
    _Atomic uint32_t reload_refused;    /* S of the master: 1: what it read last had a mistake, and changed nothing; lies in what was padding */
    _Atomic uint32_t is_filled;         /* the master's: 1: a start has filled `live`; a page that was just renewed has only its lasting words */
    struct config_note_sh note;
};

/* ---- one set of values, private or under the lock --------------------------------------------------------------------- */

void config_defaults(struct config_sh *c);
void config_get(const struct config_sh *c, int id, struct param_value *v);
void config_put(struct config_sh *c, int id, const struct param_value *v);
void config_copy(struct config_sh *to, const struct config_sh *from);
/* The live values without the lock. False: they are just being changed; try again a little later. */
bool config_snapshot(const struct config_page_sh *page, struct config_sh *to);
/* Has the parameter no effect in this version, and another value than its default? Then value is that, as it may be shown. */
bool config_is_idle(const struct config_sh *c, int id, char value[PARAM_TEXT_MAX]);

/* ---- reading ------------------------------------------------------------------------------------------------------------ */

/* Any process, any time. */
static inline int64_t
config_value(const struct config_sh *c, enum param_id id)
{
    return atomic_load_explicit(&c->number[id], memory_order_relaxed);
}

/* `appendonly yes`: writes wait for the append-only file or fail with it, and a start loads it. */
static inline bool
config_requires_log(const struct config_sh *c)
{
    return config_value(c, PARAM_APPENDONLY) == 1;
}

/* `appendonly auto`, in a server that is neither a cluster's node nor a member of a group that votes. */
bool config_allows_default_log(const struct config_sh *c);
/* That, and no setting says that the data may go (runtime/server/default_log.h). */
bool config_has_default_log(const struct config_sh *c);

/* Is an append-only file to be written, of either kind? */
static inline bool
config_wants_log(const struct config_sh *c)
{
    return config_requires_log(c) || config_has_default_log(c);
}

enum config_fsync { CONFIG_FSYNC_EVERYSEC, CONFIG_FSYNC_ALWAYS, CONFIG_FSYNC_NO }; /* as the words of appendfsync stand in its row */

/* The appendfsync in effect. No reply waits for the default log, so there `always` counts as `everysec`. */
static inline enum config_fsync
config_fsync(const struct config_sh *c)
{
    const enum config_fsync policy = (enum config_fsync)config_value(c, PARAM_APPENDFSYNC);
    return policy == CONFIG_FSYNC_ALWAYS && config_value(c, PARAM_APPENDONLY) == PARAM_BOOL_AUTO ? CONFIG_FSYNC_EVERYSEC : policy;
}

struct config_output_limit {
    uint64_t hard, soft; /* bytes; 0: none */
    int64_t soft_s;
};

/* class: 0 normal, 1 replica, 2 pubsub. */
static inline struct config_output_limit
config_output_limit(const struct config_sh *c, unsigned class)
{
    const _Atomic int64_t *n = &c->number[PARAM_COUNT + class * 3];
    return (struct config_output_limit){.hard = (uint64_t)atomic_load_explicit(&n[0], memory_order_relaxed),
        .soft = (uint64_t)atomic_load_explicit(&n[1], memory_order_relaxed), .soft_s = atomic_load_explicit(&n[2], memory_order_relaxed)};
}

/* ---- the shared values ---------------------------------------------------------------------------------------------------- */

struct engine;

/* Shorthands for a process with an engine: `config_number(e, PARAM_TIMEOUT)`. */
#define config_number(engine, id) config_value(&(engine)->control->config.live, (id))
#define config_yes(engine, id) (config_value(&(engine)->control->config.live, (id)) != 0)

/* The lock CONFIG, with a change that a dead process left finished. */
void config_enter(struct engine *e);
void config_leave(struct engine *e);
/* Finishes a change that a dead process left; each process at its start. */
void config_settle(struct engine *e);
/* A text, copied out under the lock, which is taken here. */
void config_read_text(struct engine *e, int id, char text[PARAM_TEXT_MAX]);
/* How this server logs in at others: masteruser and masterauth. Nodes of a cluster have the same password, so requirepass does
 * there too. "": it does not, or names no user. */
void config_read_login(struct engine *e, char user[PARAM_TEXT_MAX], char password[PARAM_TEXT_MAX]);
/* Between enter and leave: begin, put into next, publish (or never mind). */
struct config_sh *config_begin(struct engine *e);
void config_publish(struct engine *e);
/* Is it to be said in the log that this parameter has no effect? Once, and only if its value is not the default. */
bool config_tell_idle(struct config_page_sh *page, int id, char value[PARAM_TEXT_MAX]);

#endif
