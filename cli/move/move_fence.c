/* move_fence.c - see move_fence.h. */
#include "cli/move/move_fence.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/plain.h"
#include "cli/transfer/import_request.h"

#define SETTING "min-replicas-to-write"
#define FENCE_BASE 1000000000u
#define FORMER_VALUES 1000u

static bool
ask_setting(struct move_side *s, struct restore_server *server, const char *name, uint64_t *number)
{
    char value[PATH_MAX];
    const bool tells = restore_servers_parameter(&s->servers, server, name, value);
    *number = strtoull(value, NULL, 10);
    return tells;
}

bool
move_fence_read(struct move_side *s, unsigned i)
{
    struct move_shard *shard = &s->shard[i];
    uint64_t number = 0;
    shard->is_fenced = shard->record.state == MOVE_FENCED;
    shard->fence_tag = shard->record.move % MOVE_FENCE_TAGS;
    if (s->product == MOVE_KVSTASH)
        return true;
    /* A server that hides CONFIG has got no fence from this login. PING finds a lost connection. */
    if (!ask_setting(s, &s->servers.all[i], SETTING, &number))
        return move_side_tell(s, i, RESTORE_WORDS("PING"));
    if (number >= FENCE_BASE) {
        shard->is_fenced = true;
        shard->fence_tag = (number - FENCE_BASE) / FORMER_VALUES;
    }
    return true;
}

/* fence: FENCE_BASE with the tag; 0: restores the former value. */
static bool
change_setting(struct move_side *s, struct restore_server *server, uint64_t fence)
{
    uint64_t now;
    char value[24];
    if (!ask_setting(s, server, SETTING, &now))
        return false;
    if (fence == 0 && now < FENCE_BASE)
        return true;
    snprintf(value, sizeof value, "%" PRIu64, fence + now % FORMER_VALUES);
    return restore_servers_tell(
        &s->servers, server, RESTORE_WORDS("CONFIG", "SET", SETTING, value));
}

/* Tools that read the stream name no port. */
static bool
change_replicas(struct move_side *s, unsigned shard, uint64_t fence)
{
    struct restore_server *primary = &s->servers.all[shard];
    struct restore_replica replica;
    struct resp_value *info = move_side_ask(s, shard, RESTORE_WORDS("INFO", "replication"));
    if (!info)
        return false;
    for (unsigned i = 0; restore_servers_open_replica(&replica, primary, info, i); i++) {
        const bool is_tool = strcmp(strrchr(replica.server.name, ':'), ":0") == 0;
        if (!is_tool && !(replica.is_open && change_setting(s, &replica.server, fence)))
            plain_printf(stderr,
                "kvstash-cli: warning: cannot change " SETTING " of the replica %s\n",
                replica.server.name);
        link_close(&replica.server.link);
    }
    resp_value_destroy(info);
    return true;
}

static bool
change_primary(struct move_side *s, unsigned shard, uint64_t fence)
{
    return change_setting(s, &s->servers.all[shard], fence) ||
        move_fail_as(s->fault, s->servers.error);
}

static bool
can_fence_redis(struct move_side *s, unsigned shard)
{
    struct restore_server *server = &s->servers.all[shard];
    char lag[PATH_MAX];
    if (!restore_servers_parameter(&s->servers, server, "min-replicas-max-lag", lag) ||
        !restore_servers_tell(
            &s->servers, server, RESTORE_WORDS("CONFIG", "SET", "min-replicas-max-lag", lag)))
        return move_fail_as(s->fault, s->servers.error);
    return strtoull(lag, NULL, 10) > 0 ||
        move_fail(s->fault, MOVE_FAULT_FINAL, "%s has min-replicas-max-lag 0", server->name);
}

bool
move_fence_is_possible(struct move_side *s)
{
    bool ok = true;
    for (unsigned i = 0; i < move_side_count(s) && ok; i++)
        ok = move_side_tell(s, i, RESTORE_WORDS("CLIENT", "PAUSE", "0", "WRITE")) &&
            (s->product == MOVE_KVSTASH || can_fence_redis(s, i));
    return ok ||
        move_fail(s->fault, s->fault->kind,
            "the source cannot be paused and fenced: %s. Correct that; or follow without --switch, "
            "stop the writers, and use --to TARGET --switch --force",
            s->fault->text);
}

/* Some writes may have passed their checks before the record came. */
static bool
fence_kvstash(struct move_side *s, unsigned shard, uint64_t move)
{
    const struct move_record record = {.state = MOVE_FENCED, .move = move};
    return move_side_tell(s, shard, RESTORE_WORDS("CLIENT", "UNPAUSE")) &&
        move_side_put_record(s, shard, &record) &&
        move_side_tell(s, shard, RESTORE_WORDS("KVSTASH", "MOVE", "WAIT"));
}

static uint64_t
fence_of(uint64_t move)
{
    return FENCE_BASE + move % MOVE_FENCE_TAGS * FORMER_VALUES;
}

bool
move_fence_prepare(struct move_side *s, uint64_t move)
{
    for (unsigned i = 0; i < move_side_count(s); i++) {
        s->shard[i].is_fenced = true; /* so that move_fence_lift undoes whatever has come about */
        if (s->product != MOVE_KVSTASH && !change_replicas(s, i, fence_of(move)))
            return false;
    }
    return true;
}

bool
move_fence_set(struct move_side *s, uint64_t move)
{
    for (unsigned i = 0; i < move_side_count(s); i++)
        if (!(s->product == MOVE_KVSTASH ? fence_kvstash(s, i, move)
                                         : change_primary(s, i, fence_of(move))))
            return false;
    return true;
}

static bool
lift_shard(struct move_side *s, unsigned shard)
{
    const struct move_record *former = &s->shard[shard].record;
    if (s->product == MOVE_KVSTASH)
        return move_side_put_record(s, shard, former->state == MOVE_SWITCHED ? former : NULL);
    return change_primary(s, shard, 0) && change_replicas(s, shard, 0);
}

const struct move_shard *
move_fence_find(const struct move_side *s)
{
    for (unsigned i = 0; i < move_side_count(s); i++)
        if (s->shard[i].is_fenced)
            return &s->shard[i];
    return NULL;
}

bool
move_fence_lift(struct move_side *s)
{
    bool ok = true;
    for (unsigned i = 0; i < move_side_count(s); i++) {
        s->shard[i].is_fenced = s->shard[i].is_fenced && !lift_shard(s, i);
        ok &= !s->shard[i].is_fenced;
    }
    return ok;
}

void
move_fence_warn_of_files(const struct move_side *s)
{
    for (unsigned i = 0; i < move_side_count(s); i++)
        if (s->product != MOVE_KVSTASH && s->shard[i].is_fenced)
            plain_printf(stderr,
                "kvstash-cli: warning: %s loses its fence now. If CONFIG REWRITE or a sentinel has "
                "stored " SETTING " meanwhile, send CONFIG REWRITE there and to its replicas\n",
                s->servers.all[i].name);
}

bool
move_fence_lift_all(struct move_side *s)
{
    move_fence_warn_of_files(s);
    for (unsigned i = 0; i < move_side_count(s); i++)
        if (s->product != MOVE_KVSTASH && !s->shard[i].is_fenced && !change_replicas(s, i, 0))
            return false;
    return move_fence_lift(s);
}

static bool
unblock(struct buf *out, struct resp_arg id, const char *line)
{
    const char *flags = strstr(line, " flags=");
    const bool is_blocked = flags && memchr(flags, 'b', 1 + strcspn(flags + 1, " "));
    if (is_blocked)
        link_request(out, 4,
            (struct resp_arg[]){
                import_text("CLIENT"), import_text("UNBLOCK"), id, import_text("ERROR")});
    return is_blocked;
}

/* A kv-stash has ended these waits when it got its fence. */
void
move_fence_end_waits(struct move_side *s)
{
    for (unsigned i = 0; s->product != MOVE_KVSTASH && i < move_side_count(s); i++)
        if (!move_side_each_client(s, i, unblock))
            plain_printf(stderr,
                "kvstash-cli: warning: %s. Close the connections of blocked clients there\n",
                s->fault->text);
}

const char *
move_fence_describe(const struct move_side *s)
{
    return s->product == MOVE_KVSTASH
        ? "answers writes with READONLY for as long as it has its data"
        : "answers writes with NOREPLICAS until it restarts; CONFIG REWRITE makes that last";
}
