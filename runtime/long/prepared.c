/* prepared.c - cmd_prepare, and the memory of its results (see prepared.h). */
#include "runtime/long/prepared.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "runtime/exec/exec_refuse.h"
#include "runtime/server/part.h"
#include "runtime/server/refusals.h"

/* A smaller request is parsed in about the time that a second run of the command would take. */
#define UNLOCKED_FROM_BYTES 1024u
#define REUSED_BYTES (64u << 10) /* a buffer up to this size stays for the next command */

/* Of the last command that called cmd_prepare. */
static struct {
    const struct cmd *owner; /* only compared: the command may have ended */
    cmd_prepare_fn *prepare;
    struct buf result;
} current;

/* The result that a session keeps for its parked command. */
struct kept {
    cmd_prepare_fn *prepare; /* NULL: nothing is kept */
    uint64_t request_hash;   /* the command may be refused meanwhile, and another one follow */
    struct buf result;
};

/* ---- parked commands ------------------------------------------------------------------------- */

static uint64_t
request_hash(const struct cmd *c)
{
    uint64_t hash = 0;
    for (int i = 0; i < c->argc; i++)
        hash = XXH3_64bits_withSeed(cmd_arg(c, i), cmd_arg_len(c, i), hash);
    return hash;
}

static void
drop_kept(struct engine *e, struct session *s)
{
    struct kept *kept = part_session_peek(s, PART_prepared);
    (void)e;
    if (!kept)
        return;
    buf_destroy(&kept->result);
    kept->prepare = NULL;
}

static bool
is_ready(const struct cmd *c)
{
    return c->prepared == CMD_PREPARED_READY && current.owner == c;
}

void
prepared_keep(struct cmd *c)
{
    if (!is_ready(c) || c->tx->want == SHM_WANT_OFFLOAD) /* another process prepares it again */
        return;
    struct kept *kept = part_session(c->session, PART_prepared);
    if (!kept) /* the next run prepares again */
        return;
    buf_destroy(&kept->result);
    *kept = (struct kept){current.prepare, request_hash(c), current.result};
    buf_init(&current.result);
    current.owner = NULL;
}

/* True: the session had the result for this request, and it is the current one now. */
static bool
take_kept(struct cmd *c)
{
    struct kept *kept = part_session_peek(c->session, PART_prepared);
    if (!kept || !kept->prepare)
        return false;
    bool same = kept->prepare == current.prepare && kept->request_hash == request_hash(c);
    if (same) {
        buf_destroy(&current.result);
        current.result = kept->result;
        buf_init(&kept->result);
        c->prepared = CMD_PREPARED_READY;
    }
    drop_kept(c->engine, c->session);
    return same;
}

/* ---- preparing ------------------------------------------------------------------------------- */

static void
refuse_for_memory(struct cmd *c)
{
    if (c->tx->active) { /* exec undoes the transaction, and replies */
        c->tx->want = SHM_WANT_HEAP;
        return;
    }
    c->tx->want = SHM_WANT_NOTHING;
    refusals_count(c->engine->region, REFUSAL_PROCESS);
    cmd_error(c, "%s", EXEC_OOM_TEXT);
}

bool
prepared_make(struct cmd *c)
{
    xassert(current.owner == c);
    buf_clear(&current.result, REUSED_BYTES);
    if (current.prepare(c, &current.result) && !buf_failed(&current.result)) {
        c->prepared = CMD_PREPARED_READY;
        return true;
    }
    if (!c->failed && (c->tx->want == SHM_WANT_NOTHING || c->tx->want == SHM_WANT_HEAP))
        refuse_for_memory(c);
    return false;
}

static bool
is_large(const struct cmd *c)
{
    size_t bytes = 0;
    for (int i = 0; i < c->argc && bytes < UNLOCKED_FROM_BYTES; i++)
        bytes += cmd_arg_len(c, i);
    return bytes >= UNLOCKED_FROM_BYTES;
}

/* Does the command hold locks that others wait for, and may it give them up and start again? */
static bool
may_unlock(const struct cmd *c)
{
    const struct shm_tx *tx = c->tx;
    return (tx->active || tx->reading) && !tx->bare && !tx->final && !c->inside &&
        !c->engine->exec.stores && c->prepared == CMD_PREPARED_NOTHING;
}

const struct buf *
cmd_prepare(struct cmd *c, cmd_prepare_fn *prepare)
{
    if (is_ready(c)) {
        xassert(current.prepare == prepare);
        return &current.result;
    }
    current.owner = c;
    current.prepare = prepare;
    if (take_kept(c))
        return &current.result;
    if (!may_unlock(c) || !is_large(c))
        return prepared_make(c) ? &current.result : NULL;
    c->prepared = CMD_PREPARED_WANTED;
    c->tx->want = SHM_WANT_SHARDS; /* it runs again at once */
    return NULL;
}

/* ---- the part -------------------------------------------------------------------------------- */

static void
trim_result(struct engine *e)
{
    (void)e;
    current.owner = NULL;
    if (current.result.cap > REUSED_BYTES)
        buf_destroy(&current.result);
}

static void
close_part(struct engine *e)
{
    (void)e;
    buf_destroy(&current.result);
}

const struct part part_prepared = {.name = "prepared",
    .turn = trim_result,
    .close = close_part,
    .session = sizeof(struct kept),
    .session_end = drop_kept};
