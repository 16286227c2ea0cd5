/* lost_writes.c - see lost_writes.h. */
#include "replication/replicator/lost_writes.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/kept.h"
#include "lib/base/log/log.h"
#include "replication/replica/emptied.h"
#include "replication/replica/votes.h"
#include "replication/replicator/helper.h"
#include "lib/resp/resp_parse.h"
#include "runtime/config/config.h"
#include "runtime/server/received.h"

#define PIECE (1u << 20)

/* Reads the backlog from this offset to its end. False: a part is gone, or memory is short. */
static bool
read_stream(const struct replicator *r, uint64_t from, struct buf *b)
{
    size_t n = 0;
    do {
        if (!buf_reserve(b, PIECE))
            return false;
        n = shm_stream_read(r->engine.region, &r->sh->stream, from, b->data + b->len, PIECE);
        if (n == SIZE_MAX)
            return false;
        b->len += n;
        from += n;
    } while (n > 0);
    return true;
}

static bool
is_word(const struct resp_request *q, const char *word)
{
    return q->argv[0].len == strlen(word) &&
        strncasecmp(q->argv[0].data, word, q->argv[0].len) == 0;
}

/* Pub/Sub messages are not data, and sentinels publish some on each server that they find. */
static bool
is_data(const struct resp_request *q)
{
    return !is_word(q, "ping") && !is_word(q, "replconf") && !is_word(q, "publish") &&
        !is_word(q, "spublish");
}

/* Expiry and eviction send these commands. */
static bool
is_deletion(const struct resp_request *q)
{
    return is_word(q, "del") || is_word(q, "unlink") || is_word(q, "hdel") || is_word(q, "srem");
}

static bool
ends_with_own_writes(const struct replicator *r)
{
    const struct history_end own = replica_end(r->sh);
    return strcmp(own.id, r->demoted.id) == 0 && own.offset == r->demoted.offset;
}

/* Copies the commands that concern data, in order. Returns how many of them are writes. */
static uint64_t
pick_commands(struct buf *from, struct buf *to, bool skips_deletions)
{
    static const struct resp_limits limits = {.bulk_max = INT64_MAX};
    struct resp_parser parser;
    struct resp_request q;
    uint64_t n = 0;
    resp_parser_init(&parser);
    while (resp_parse(&parser, from, &limits, &q) == RESP_PARSE_REQUEST) {
        if (is_data(&q) && !(skips_deletions && is_deletion(&q))) {
            n += !is_word(&q, "select") && !is_word(&q, "multi") && !is_word(&q, "exec");
            buf_append(to, buf_head(from), q.bytes);
        }
        resp_parser_release(&parser, from);
    }
    resp_parser_destroy(&parser);
    return n;
}

static bool
write_file(struct replicator *r, uint64_t token, const struct buf *b)
{
    int fd = helper_open_lost(r->helper, token);
    bool ok = fd >= 0 && fd_write_all(fd, buf_head(b), buf_pending(b));
    if (fd >= 0)
        close(fd);
    return ok;
}

/* False: the file cannot be written. */
static bool
keep_commands(struct replicator *r, uint64_t token, uint64_t n, const struct buf *commands)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    char dir[PARAM_TEXT_MAX], path[PATH_MAX];
    config_read_text(&r->engine, PARAM_DIR, dir);
    kept_lost_path(dir, token, path, sizeof path);
    bool written = !buf_failed(commands) && write_file(r, token, commands);
    if (written)
        log_warning("the new primary lacks %lu commands from this server: they are in %s, which is "
                    "kept until you delete it",
            (unsigned long)n, path);
    else
        log_warning("the new primary lacks %lu commands from this server, and they cannot be saved "
                    "to %s: %s",
            (unsigned long)n, path, strerror(buf_failed(commands) ? ENOMEM : errno));
    if (atomic_exchange(&v->lost_under, token) != token) /* count a repeated full sync once */
        atomic_fetch_add(&v->lost, n);
    return written;
}

/* Are the commands from this offset on in lost-TOKEN.aof now, or do they change nothing?
 * token 0: there is to be no such file. */
static bool
keep_tail(struct replicator *r, uint64_t token, uint64_t from, uint64_t db)
{
    struct buf bytes, commands;
    uint64_t n = 0;
    if (from >= r->sh->upstream.applied)
        return true;
    buf_init(&bytes);
    buf_init(&commands);
    buf_printf(&commands, "*2\r\n$6\r\nSELECT\r\n$%d\r\n%lu\r\n",
        snprintf(NULL, 0, "%lu", (unsigned long)db), (unsigned long)db);
    bool kept = read_stream(r, from, &bytes);
    /* Keys go on expiring between the two REPLICAOFs of a planned failover. A snapshot would hold
     * no value that the new primary has not received. */
    const bool skips_deletions = token == 0 && ends_with_own_writes(r);
    if (kept && (n = pick_commands(&bytes, &commands, skips_deletions)) > 0)
        kept = token != 0 && keep_commands(r, token, n, &commands);
    buf_destroy(&bytes);
    buf_destroy(&commands);
    return kept;
}

/* After a power cut an append-only file ends somewhere in its stream. A primary that still writes
 * that stream has all of it. Otherwise only a position in the file tells how much is needed. */
static bool
continues_files(const struct replicator *r, const struct history_list *copy, bool was_primary)
{
    const struct control_sh *c = r->engine.control;
    const struct history_end *own = emptied_by_full_sync(c)
        ? &r->sh->history.loaded
        : history_loaded(&r->sh->history, control_changes(c));
    const struct history_end *theirs = own ? history_find(copy, own->id) : NULL;
    if (!theirs || theirs->offset < own->offset)
        return false;
    return own->is_exact || (!was_primary && (theirs == &copy->end[0] || own->offset != 0));
}

static bool
continues_stream(struct replicator *r, const struct history_list *copy)
{
    if (!replica_has_data(r->sh))
        return false;
    struct replica_ids ids;
    replica_ids(r->sh, &ids);
    const struct history_end *theirs = history_find(copy, ids.id);
    if (theirs)
        return keep_tail(r, 0, theirs->offset, 0);
    /* A promoted replica may return to its former primary. */
    theirs = ids.second != UINT64_MAX ? history_find(copy, ids.id2) : NULL;
    return theirs && theirs->offset >= ids.second - 1 && keep_tail(r, 0, ids.second - 1, 0);
}

void
lost_writes_leave_shard(struct replicator *r)
{
    if (atomic_load(&r->sh->upstream.state) == UPSTREAM_CONNECTED)
        r->left_shard = replica_end(r->sh);
}

enum lost_writes_snapshot
lost_writes_save(struct replicator *r, const struct history_list *copy, uint64_t from, uint64_t db)
{
    const struct engine *e = &r->engine;
    const struct votes_sh *v = votes_shared(e->control);
    const uint64_t token = atomic_load(&v->data);
    const bool has_token = votes_needs_lease(e) && token != 0 && replica_has_data(r->sh);
    const bool was_primary = has_token && atomic_load(&v->last_primary_token) == token;
    if (continues_files(r, copy, was_primary))
        return LOST_NO_SNAPSHOT;
    if (has_token && from != UINT64_MAX)
        return keep_tail(r, token, from, db) ? LOST_NO_SNAPSHOT : LOST_SNAPSHOT_REQUIRED;
    /* Each node of a cluster gets its libraries and indexes, also before it has a shard. */
    if (!(e->cluster ? votes_has_keys(e) : votes_has_any_data(e)))
        return received_has_files(e->control) && emptied_by_full_sync(e->control)
            ? LOST_SNAPSHOT_WANTED
            : LOST_NO_SNAPSHOT;
    if (continues_stream(r, copy))
        return LOST_NO_SNAPSHOT;
    /* A primary on a new disk takes writes until its sentinels stop it. */
    const bool was_lone_primary = votes_needs_lease(e) && token == 0 && !e->cluster &&
        !atomic_load(&v->from_files);
    if (was_primary || was_lone_primary)
        return LOST_SNAPSHOT_REQUIRED;
    const struct history_end own = replica_end(r->sh);
    if (!received_has_files(e->control) || strcmp(own.id, r->left_shard.id) == 0)
        return LOST_NO_SNAPSHOT;
    const struct history_end *theirs = history_find(copy, own.id);
    return theirs && !theirs->is_exact ? LOST_SNAPSHOT_OF_TAIL : LOST_SNAPSHOT_WANTED;
}
