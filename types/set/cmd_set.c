/* cmd_set.c - commands on the members of one set, and SMOVE; on several sets: cmd_set_algebra.c;
 * random members: cmd_set_random.c; expiries: cmd_set_expire.c.
 *
 * Process: workers. Locks: exec took those of the keys. Crash: changes are the transaction's.
 */
#include "types/set/cmd_set.h"

#include "lib/base/apart.h"
#include "lib/base/glob.h"
#include "runtime/memory/room_command.h"
#include "types/common/cmd_scan.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/stored.h"
#include "runtime/memory/expire_fields.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_run.h"
#include "types/set/type_set.h"

#define SSCAN_COUNT 10 /* without COUNT */
#define SSCAN_STEPS 10 /* for each of these, where many members have expired */

static bool
open_set(struct cmd *c, bool for_write, struct key_ref *ref, struct type_at *set)
{
    return keyspace_open(c, 0, SHM_TYPE_SET, for_write, ref, set);
}

/* Removes those of n members from argument `first` on that have expired. False: tx->want. */
static inline bool
remove_expired(struct cmd *c, struct key_ref *ref, struct type_at *set, int first, int n)
{
    return !type_set_hides(set) || expire_fields_named_slowly(c, ref, set, first, 1, n);
}

static bool
has(const struct cmd *c, const struct type_at *set, int arg)
{
    return type_set_has(set, cmd_arg(c, arg), cmd_arg_len(c, arg));
}

/* ---- writing --------------------------------------------------------------------------------- */

/* SADD of many members to a new key. */
static APART void
build_set(struct cmd *c, struct key_ref *ref, const struct type_at *set)
{
    struct type_take t = {.at = *set, .count = (uint64_t)c->argc - 2};
    bool ok = true;
    for (int i = 2; ok && i < c->argc; i++)
        ok = type_set_build_add(&t, cmd_arg(c, i), cmd_arg_len(c, i));
    if (!type_build_end(&t, ok))
        return;
    const uint64_t added = type_set_length(&t.at);
    keyspace_changed(c, ref, KEYSPACE_SET, "sadd", added);
    resp_out_int(c->out, (int64_t)added);
}

void
cmd_sadd(struct cmd *c)
{
    struct key_ref ref;
    struct type_at set;
    int64_t added = 0;
    if (!open_set(c, true, &ref, &set) || !remove_expired(c, &ref, &set, 2, c->argc - 2))
        return;
    const bool is_new = !set.entry; /* an existing set may have most of the members already */
    if (is_new && c->argc - 2 > (int)TYPE_BUILD_MIN) {
        build_set(c, &ref, &set);
        return;
    }
    for (int i = 3; i < c->argc && is_new; i++)
        type_run_expect(&set, cmd_arg(c, i), cmd_arg_len(c, i));
    for (int i = 2; i < c->argc; i++) {
        size_t more = is_new ? (size_t)(c->argc - 1 - i) : 0;
        int done = type_set_add_expecting(&set, cmd_arg(c, i), cmd_arg_len(c, i), more);
        if (done < 0)
            return;
        set.expect = 0; /* a set that begins with an integer has not used it */
        added += done;
    }
    if (added > 0)
        keyspace_changed(c, &ref, KEYSPACE_SET, "sadd", (uint64_t)added);
    resp_out_int(c->out, added);
}

/* Deletes the key if its set has no member left, and says so. False: tx->want. */
static bool
end_if_empty(struct cmd *c, struct key_ref *ref, const struct type_at *set)
{
    if (type_set_length(set) > 0)
        return true;
    if (!keyspace_delete(c, ref))
        return false;
    keyspace_changed(c, ref, KEYSPACE_GENERIC, "del", 0);
    return true;
}

void
cmd_srem(struct cmd *c)
{
    struct key_ref ref;
    struct type_at set;
    int64_t removed = 0;
    if (!open_set(c, true, &ref, &set) || !remove_expired(c, &ref, &set, 2, c->argc - 2))
        return;
    for (int i = 2; i < c->argc && type_set_length(&set) > 0; i++) {
        int done = type_set_remove(&set, cmd_arg(c, i), cmd_arg_len(c, i));
        if (done < 0)
            return;
        removed += done;
    }
    if (removed > 0) {
        keyspace_changed(c, &ref, KEYSPACE_SET, "srem", (uint64_t)removed);
        if (!end_if_empty(c, &ref, &set))
            return;
    }
    resp_out_int(c->out, removed);
}

/* Opens both sets of SMOVE. False: the reply was written. The source can be read, but must be
 * looked up again before it changes, because the second look-up may have deleted an expired key. */
static bool
open_both(struct cmd *c, struct key_ref ref[2], struct type_at set[2])
{
    if (!keyspace_write(c, 0, &ref[0])) {
        resp_out_int(c->out, 0);
        return false;
    }
    keyspace_write(c, 1, &ref[1]);
    for (unsigned i = 0; i < 2; i++) {
        if (!keyspace_type_ok(c, &ref[i], SHM_TYPE_SET))
            return false;
        keyspace_value(c, &ref[i], SHM_TYPE_SET, &set[i]);
    }
    return true;
}

/* Adds SMOVE's member to the destination, unless that has it already. False: tx->want. */
static bool
add_moved(struct cmd *c, struct key_ref *ref, struct type_at *set, int64_t expiry_ms)
{
    keyspace_write(c, 1, ref); /* again: the shard has changed */
    keyspace_value(c, ref, SHM_TYPE_SET, set);
    if (!remove_expired(c, ref, set, 3, 1))
        return false;
    if (expiry_ms < 0 || has(c, set, 3))
        expiry_ms = TYPE_MEMBERS_KEEP_EXPIRY;
    else if (!type_set_become_timed(set))
        return false;
    int added = type_set_add_until(set, cmd_arg(c, 3), cmd_arg_len(c, 3), expiry_ms);
    if (added > 0)
        keyspace_changed(c, ref, KEYSPACE_SET, "sadd", 1);
    return added >= 0;
}

void
cmd_smove(struct cmd *c)
{
    struct key_ref ref[2];
    struct type_at set[2];
    const char *member = cmd_arg(c, 3);
    size_t len = cmd_arg_len(c, 3);
    room_command_limit_growth(c);
    if (!open_both(c, ref, set))
        return;
    const int64_t expiry_ms = type_set_expiry(&set[0], member, len);
    if (set[0].entry == set[1].entry || expiry_ms == TYPE_MEMBERS_ABSENT) {
        resp_out_int(c->out, expiry_ms != TYPE_MEMBERS_ABSENT);
        return;
    }
    const bool gives_time = expiry_ms >= 0 && set[1].entry && !has(c, &set[1], 3);
    if (!(gives_time ? cmd_set_prepare(c, &ref[1], &set[1], true)
                     : stored_changed(c, &ref[1], NULL)) ||
        !keyspace_write(c, 0, &ref[0]))
        return;
    keyspace_value(c, &ref[0], SHM_TYPE_SET, &set[0]);
    if (type_set_remove(&set[0], member, len) < 0)
        return;
    keyspace_changed(c, &ref[0], KEYSPACE_SET, "srem", 1);
    if (end_if_empty(c, &ref[0], &set[0]) && add_moved(c, &ref[1], &set[1], expiry_ms))
        resp_out_int(c->out, 1);
}

/* ---- reading --------------------------------------------------------------------------------- */

void
cmd_sismember(struct cmd *c)
{
    struct key_ref ref;
    struct type_at set;
    if (open_set(c, false, &ref, &set))
        resp_out_int(c->out, has(c, &set, 2));
}

void
cmd_smismember(struct cmd *c)
{
    struct key_ref ref;
    struct type_at set;
    if (!open_set(c, false, &ref, &set))
        return;
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc; i++)
        resp_out_int(c->out, has(c, &set, i));
}

void
cmd_scard(struct cmd *c)
{
    struct key_ref ref;
    struct type_at set;
    if (open_set(c, false, &ref, &set))
        resp_out_int(c->out, (int64_t)type_set_length(&set));
}

static bool
out_member(void *arg, const struct string_view *member)
{
    cmd_out_view(arg, member);
    return true;
}

struct counted_reply {
    struct cmd *c;
    uint64_t count;
};

static bool
out_counted(void *arg, const struct string_view *member)
{
    struct counted_reply *reply = arg;
    reply->count++;
    return out_member(reply->c, member);
}

/* The set's length counts expired members too. */
static APART void
out_unexpired(struct cmd *c, const struct type_at *set)
{
    struct counted_reply reply = {.c = c};
    const struct resp_deferred place = resp_out_deferred_begin(c->out);
    type_set_each(set, out_counted, &reply);
    resp_out_deferred_set(c->out, place, reply.count);
}

void
cmd_smembers(struct cmd *c)
{
    struct key_ref ref;
    struct type_at set;
    if (!open_set(c, false, &ref, &set))
        return;
    if (type_set_hides(&set)) {
        out_unexpired(c, &set);
        return;
    }
    resp_out_set(c->out, type_set_length(&set));
    type_set_each(&set, out_member, c);
}

/* ---- SSCAN ----------------------------------------------------------------------------------- */

struct sscan {
    struct cmd *c;
    const struct resp_arg *match; /* NULL: all */
    uint64_t seen, found;
};

static bool
out_if_matched(void *arg, const struct string_view *member)
{
    struct sscan *s = arg;
    struct buf *buf = s->c->out->buf;
    size_t mark = buf->len;
    char *name = resp_out_bulk_begin(s->c->out, member->len);
    s->seen++;
    if (!name)
        return true;
    type_string_copy(member, 0, name, member->len);
    if (s->match && !glob_match(s->match->data, s->match->len, name, member->len))
        buf_truncate(buf, mark);
    else
        s->found++;
    return true;
}

void
cmd_sscan(struct cmd *c)
{
    struct key_ref ref;
    struct type_at set;
    struct sscan s = {.c = c};
    struct buf *buf = c->out->buf, members;
    struct cmd_scan_options options = {.count = SSCAN_COUNT};
    uint64_t cursor, steps = 0;
    if (!cmd_arg_cursor(c, 2, &cursor) || !open_set(c, false, &ref, &set))
        return;
    if (set.entry && !cmd_scan_options(c, 3, false, &options))
        return;
    s.match = options.match;
    buf_init(&members); /* aside: the cursor comes before them */
    c->out->buf = &members;
    do
        cursor = type_set_scan(&set, cursor, out_if_matched, &s);
    while (cursor != 0 && s.seen < (uint64_t)options.count &&
        (set.now_ms == 0 || ++steps / SSCAN_STEPS < (uint64_t)options.count));
    c->out->buf = buf;
    resp_out_array(c->out, 2);
    resp_out_bulk_int(c->out, (int64_t)cursor);
    resp_out_array(c->out, s.found);
    resp_out_raw(c->out, buf_head(&members), buf_pending(&members));
    buf->failed |= members.failed;
    buf_destroy(&members);
}
