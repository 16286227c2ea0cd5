/* replay.c - failures of replayed commands, and effects for one reader (see replay.h). */
#include "runtime/exec/replay.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "runtime/call/command_table.h"
#include "runtime/config/config.h"
#include "runtime/server/default_log.h"
#include "runtime/server/moving.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"
#include "shm/log/shm_ring.h"

static bool writer_is_redis;

void
replay_set_from_redis(bool from_redis)
{
    writer_is_redis = from_redis;
}

bool
replay_is_from_kvstash(const struct cmd *c)
{
    if (cmd_fills(c) && moving_is_from_redis(c->engine->control, c->session->id))
        return false;
    return replay_is(c) && !writer_is_redis;
}

const struct command_row *
replay_find_row(const char *name, size_t len)
{
    /* Bitmaps are strings here, so BITCONVERT has nothing to do. The write that follows it creates
     * a missing key. */
    static const struct {
        const char *foreign, *own;
    } same[] = {{"bitconvert", "exists"}, {"bitroarop", "bitop"}};
    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++)
        if (len == strlen(same[i].foreign) && strncasecmp(name, same[i].foreign, len) == 0)
            return command_find_row(same[i].own, strlen(same[i].own));
    return command_find_row(name, len);
}

static const char *
next_line(const char *at, const char *end)
{
    const char *newline = memchr(at, '\n', (size_t)(end - at));
    xassert(newline != NULL); /* this process has written the reply */
    return newline + 1;
}

/* Returns the end of the reply that begins at `at`, with all its elements. */
static const char *
skip_reply(const char *at, const char *end)
{
    for (uint64_t due = 1; due > 0; due--) {
        char kind = *at;
        long long n = kind == '$' || kind == '*' ? strtoll(at + 1, NULL, 10) : -1;
        at = next_line(at, end);
        if (n >= 0 && kind == '$')
            at += n + 2;
        else if (n >= 0)
            due += (uint64_t)n;
    }
    return at;
}

bool
replay_failed(const struct command_row *row, const struct buf *reply, char error[REPLAY_ERROR_MAX])
{
    if (buf_pending(reply) == 0 || buf_failed(reply))
        return false;
    const char *at = buf_head(reply), *end = at + buf_pending(reply);
    if (row->in_multi == IN_MULTI_EXEC && *at == '*') {
        at = next_line(at, end);
        while (at < end && *at != '-')
            at = skip_reply(at, end);
    }
    if (at == end || *at != '-')
        return false;
    snprintf(error, REPLAY_ERROR_MAX, "%.*s", (int)(next_line(at, end) - at - 3), at + 1);
    return true;
}

void
replay_effectf(struct cmd *c, enum replay_reader reader, const char *format, ...)
{
    unsigned others = reader == REPLAY_FILE ? SHM_EFFECT_NOT_STREAM : SHM_EFFECT_NOT_FILE;
    struct cmd_words words;
    va_list ap;
    cmd_effect_none(c);
    if (!shm_tx_logging(c->tx))
        return;
    if (config_yes(c->engine, PARAM_CLUSTER_ENABLED)) {
        if (reader == REPLAY_REPLICAS)
            return;
        others = 0;
    }
    va_start(ap, format);
    cmd_words(&words, format, ap);
    va_end(ap);
    shm_tx_effect(c->tx, c->db | others, words.n, words.arg);
}

/* A replayed transaction frees the originals only at its commit, and its other commands need room
 * too. Their size is not known here, so half of the region must be free. */
bool
replay_could_copy(const struct cmd *c, uint64_t bytes)
{
    const struct shm_region *r = c->engine->region;
    const uint64_t spans = c->inside ? shm_headroom_region_spans(r) / 2 : bytes / SHM_SPAN_BYTES;
    if (replay_is(c) || !shm_ring_logging(r) ||
        shm_span_has_more_than(r, shm_headroom_floor(r, SHM_RANK_CLIENT) + spans))
        return true;
    /* The copy would fail, or evict keys, only for the sake of the default log. */
    return bytes > 0 && !shm_ring_used_for(r, SHM_RING_STREAM) &&
        default_log_pause(c->engine->region, DEFAULT_LOG_NO_MEMORY);
}
