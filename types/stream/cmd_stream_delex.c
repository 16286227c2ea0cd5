/* cmd_stream_delex.c - XDELEX and XACKDEL: removing entries that groups are done with, in one step.
 *
 * Process: workers, loaders. Locks: exec.c took the key's shard. Crash: changes are the
 * transaction's. Source: the documentation of Redis 8.2.
 */
#include "types/stream/cmd_stream.h"
#include "types/stream/stream_removal.h"

/* The arguments behind the key, or the group: where the ids stand. */
struct delex {
    enum stream_references references;
    int first, end;
};

/* IDS at argument i. False: error reply. */
static bool
read_ids(struct cmd *c, int i, struct delex *d)
{
    int64_t n;
    struct rdb_id id;
    if (i + 1 >= c->argc) {
        cmd_error_syntax(c);
        return false;
    }
    if (!cmd_arg_int_range(
            c, i + 1, 1, INT64_MAX, &n, "ERR Number of IDs must be a positive integer"))
        return false;
    if (n > c->argc - i - 2) {
        cmd_error(c, "ERR The `numids` parameter must match the number of arguments");
        return false;
    }
    d->first = i + 2;
    d->end = d->first + (int)n;
    for (i = d->first; i < d->end; i++)
        if (!stream_arg_id(c, i, &id))
            return false;
    return true;
}

static bool
read_options(struct cmd *c, int i, struct delex *d)
{
    bool told = false;
    *d = (struct delex){0};
    for (; i < c->argc; i++) {
        if (!told && stream_references(c, i, &d->references)) {
            told = true;
        } else if (!d->first && cmd_arg_is(c, i, "ids")) {
            if (!read_ids(c, i, d))
                return false;
            i = d->end - 1;
        } else {
            cmd_error_syntax(c);
            return false;
        }
    }
    if (!d->first)
        cmd_error_syntax(c);
    return d->first != 0;
}

/* What XACKDEL answers of an id. */
static enum stream_removed
acknowledge_and_remove(
    struct stream_removal *r, const struct type_stream_group *g, struct rdb_id id)
{
    int acked = stream_acknowledge(r, g, id);
    if (acked <= 0)
        return acked < 0 ? STREAM_REMOVAL_FAILED : STREAM_NOT_THERE;
    enum stream_removed removed = stream_remove(r, id);
    return removed == STREAM_NOT_THERE ? STREAM_REMOVED : removed; /* XDEL was faster */
}

static void
remove_all(struct cmd *c, int options, bool of_group)
{
    struct stream_key key;
    struct stream_removal r;
    struct type_stream_group g;
    struct delex d;
    struct rdb_id id;
    if (!read_options(c, options, &d) || !stream_open(c, 0, true, &key))
        return;
    bool there = stream_is_there(&key) &&
        (!of_group || type_stream_group_find(&key.stream, stream_word(c, 2), &g));
    stream_removal_begin(&r, c, &key, d.references);
    resp_out_array(c->out, (size_t)(d.end - d.first));
    for (int i = d.first; i < d.end; i++) {
        enum stream_removed removed = STREAM_NOT_THERE;
        stream_read_id(c, i, &id);
        if (there)
            removed = of_group ? acknowledge_and_remove(&r, &g, id) : stream_remove(&r, id);
        if (removed == STREAM_REMOVAL_FAILED)
            break;
        resp_out_int(c->out, removed);
    }
    stream_removal_end(&r, "xdel");
}

void
cmd_xdelex(struct cmd *c)
{
    remove_all(c, 2, false);
}

void
cmd_xackdel(struct cmd *c)
{
    remove_all(c, 3, true);
}
