/* load_aof.c - commands of append-only files, run again (see load_aof.h).
 *
 * A command is run by the loader that owns the shard of its keys; keys of several owners, or a command over everything, bring the loaders
 * together. MULTI and EXEC do not: the reader hands out only transactions whose end is there, and nobody looks on meanwhile, so
 * each loader runs what is its own of them. SELECT is each loader's own. As in Redis nothing expires while the log is run
 * again, and what a command answers is thrown away. A command of another server that fails (exec/replay.h), is unknown or has a wrong
 * number of arguments ends the load if a write is lost with it (load_foreign.h), and so does an unknown command that a kv-stash wrote.
 * A command that is skipped is counted, and its file gets a second name, so that no rewriting deletes the only record of it.
 *
 * Meeting costs more than most commands, so a log in which many bring the loaders together is one loader's, until it has fewer of them again.
 * Nobody gives that order: each loader counts the same commands, and comes to the same answer at the same place.
 *
 * Commands are read in batches, so that their keys' places are looked up side by side before they are run one by one.
 */
#include "persist/load_aof.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/decimal.h"
#include "lib/base/kept.h"
#include "lib/base/log/log.h"
#include "replication/replica/votes.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_ahead.h"
#include "lib/format/aof_in.h"
#include "runtime/exec/load_foreign.h"
#include "persist/load_key.h"
#include "persist/load_rdb.h"
#include "runtime/exec/replay.h"
#include "runtime/call/cmd.h"
#include "runtime/call/command_keys.h"
#include "runtime/memory/cold_share.h"
#include "runtime/server/control.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/tx/shm_bare.h"

#define BATCH_ARGS 256u   /* of all commands of a batch */
#define TOLD_EVERY 8u     /* batches between two looks at the others */
#define ERRORS_TOLD 10u   /* that are told one by one */
#define COUNTED 1024u     /* commands between two looks at how many of them concerned several loaders */
#define MEETINGS_MAX 16u  /* more of them, and one loader runs all. Measured: a command takes 1 us, a meeting 1 to 150 */
#define NAME_SHOWN 64

/* A command that was read; its words are in the image. */
struct waiting {
    struct resp_request request;
    size_t offset, end;
    bool multi, grouped; /* see struct aof_in */
};

struct replay {
    struct loader *l;
    const struct load_file *f;
    struct aof_in in;
    struct waiting batch[EXEC_BATCH_MAX];
    struct resp_arg args[BATCH_ARGS];
    unsigned n, nargs, batches;
    const struct waiting *now; /* what is run */
    size_t done;               /* everything before this byte was run */
    unsigned counted, shared;  /* commands since the last look; of these, concerned several loaders */
    bool alone;                /* the first loader runs everything */
    bool kept;                 /* a command has failed, and the file has its second name */
};

/* ---- one command ------------------------------------------------------------------------------------------------------------ */

static enum load_result
refuse_for(struct replay *r, const char *what, const char *remedy)
{
    const struct resp_arg *name = &r->now->request.argv[0];
    loading_fail(r->l->sh, "%s: byte %lu: '%.*s' %s; %s", r->f->path, (unsigned long)r->now->offset,
        (int)(name->len < NAME_SHOWN ? name->len : NAME_SHOWN), name->data, what, remedy);
    return LOAD_FAILED;
}

static enum load_result
refuse(struct replay *r, const char *what)
{
    return refuse_for(r, what, LOADER_REMEDY_CHECK);
}

/* Passed over, it would leave keys in another database than the one they belong to. */
static enum load_result
refuse_database(struct replay *r)
{
    char what[64];
    snprintf(what, sizeof what, "selects a database that does not exist: there are %u", r->l->engine->region->databases);
    return refuse_for(r, what, "start with --databases as high as on the server that wrote the file");
}

static bool
is_word(const struct resp_arg *a, const char *word, size_t n)
{
    return a->len == n && strncasecmp(a->data, word, n) == 0;
}

/* SELECT of one that is not there. */
static bool
selects_nothing(const struct replay *r)
{
    const struct resp_request *q = &r->now->request;
    int64_t db;
    return q->argc == 2 && is_word(&q->argv[0], "select", 6) && decimal_read(q->argv[1].data, q->argv[1].len, &db) &&
        db >= (int64_t)r->l->engine->region->databases;
}

static uint32_t
all_parts(const struct loader *l)
{
    return (uint32_t)((1ull << l->parts) - 1);
}

/* The loaders that run a command, or wait for who does: bits. */
static uint32_t
parts_of(struct replay *r, const struct cmd *c)
{
    const struct loader *l = r->l;
    uint32_t bits = 0;
    if (c->nkeys == 0 && strcmp(c->row->name, "select") == 0)
        return 1u << l->own; /* each for itself */
    /* Redis before 7.0 could log scripts, which need not name their keys */
    if (c->nkeys == 0 || command_keys_hidden(c->row) || (c->row->flags & (CMD_FOLLOWS_LINKS | CMD_NO_MANDATORY_KEYS)))
        bits = all_parts(l);
    for (unsigned i = 0; i < c->nkeys; i++)
        bits |= 1u << c->keys[i].shard % l->parts;
    r->shared += (bits & (bits - 1)) != 0;
    return r->alone ? 1 : bits;
}

/* Not kept_make(), which may rename the file: the manifest still names it. */
static void
keep_file(struct replay *r)
{
    const char *path = r->f->path;
    char kept[LOADING_PATH_MAX];
    r->kept = true;
    kept_name(AT_FDCWD, path, kept, sizeof kept);
    if (linkat(AT_FDCWD, path, AT_FDCWD, kept, AT_SYMLINK_FOLLOW) == 0 || errno == EEXIST)
        log_warning("%s has commands that cannot be run; it is kept as %s", path, kept);
    else
        log_warning("%s has commands that cannot be run, and cannot be hard-linked as a backup: %s; copy it before the next rewrite",
            path, strerror(errno));
}

/* Counts a command that is left out, and tells of the first ones. */
static void
leave_out(struct replay *r, const char *what)
{
    struct loader *l = r->l;
    const struct resp_arg *name = &r->now->request.argv[0];
    if (l->errors++ < ERRORS_TOLD)
        log_warning("%s: byte %lu: '%.*s' %s%s", r->f->path, (unsigned long)r->now->offset,
            (int)(name->len < NAME_SHOWN ? name->len : NAME_SHOWN), name->data, what,
            l->errors == ERRORS_TOLD ? "; further errors are not logged" : "");
    if (!r->kept && !l->sh->restore.read_only)
        keep_file(r);
}

static void
print_command_key(const struct replay *r, struct buf *text)
{
    const struct resp_arg *name = &r->now->request.argv[r->now->request.argc > 1];
    load_key_print(&(struct load_key){.name = {.bytes = name->data, .len = name->len}, .db = r->l->session.db}, text);
}

/* A part of the value is stored, and a loader undoes nothing. So no setting lets it go on. */
static enum load_result
refuse_damaged(struct replay *r)
{
    struct buf text = {0};
    buf_append_str(&text, "holds a damaged value (");
    print_command_key(r, &text);
    buf_printf(&text, ")%c", 0);
    refuse(r, buf_failed(&text) ? "holds a damaged value" : buf_head(&text));
    buf_destroy(&text);
    return LOAD_FAILED;
}

/* The command's write is lost; `what` says why. As in a snapshot, a setting must allow that. A file that a kv-stash wrote or has
 * served with needs none, because it is the only copy of later writes. `counts`: this loader reports the loss. */
static enum load_result
lose_write(struct replay *r, const struct load_foreign *f, const char *what, bool counts)
{
    struct engine *e = r->l->engine;
    char modules[PARAM_TEXT_MAX], remedy[256];
    struct buf text = {0};
    config_read_text(e, PARAM_RDB_SKIP_MODULES, modules);
    bool skips = r->now->grouped || r->l->served || config_yes(e, PARAM_RDB_SKIP_UNKNOWN) || load_foreign_is_named(f, modules);
    buf_printf(&text, "%s%s", f->why[0] ? "cannot be loaded: " : what, f->why);
    if (f->type[0]) {
        buf_append_str(&text, " (");
        print_command_key(r, &text);
        buf_printf(&text, ", type %s)", f->type);
    }
    buf_append(&text, "", 1);
    const char *whole = buf_failed(&text) ? what : buf_head(&text);
    snprintf(remedy, sizeof remedy, f->why[0] ? LOAD_FOREIGN_REMEDY : LOAD_FOREIGN_COMMAND_REMEDY, f->module);
    if (skips && counts)
        leave_out(r, whole);
    enum load_result result = skips ? LOAD_DONE : refuse_for(r, whole, remedy);
    buf_destroy(&text);
    return result;
}

/* Every loader meets a command whose keys nobody knows, and the first one counts it. Without a SELECT the commands behind it would change
 * another database. A check refuses, because the data that it would replace are still there. */
static enum load_result
pass_over(struct replay *r, const char *what)
{
    struct load_foreign foreign;
    if (r->l->checks || is_word(&r->now->request.argv[0], "select", 6))
        return refuse(r, what);
    load_foreign_command(&r->now->request, NULL, &foreign);
    return lose_write(r, &foreign, what, r->l->own == 0);
}

/* After a failure that loses no write the log goes on, as in Redis. No setting helps MOVE, COPY and SWAPDB to where nothing can be. */
static enum load_result
look_at_reply(struct replay *r, const struct cmd *c)
{
    char error[REPLAY_ERROR_MAX], what[REPLAY_ERROR_MAX + 32];
    struct load_foreign foreign;
    if (!replay_failed(c->row, &r->l->replies, error))
        return LOAD_DONE;
    if (strcmp(error, "ERR DB index is out of range") == 0)
        return refuse_database(r);
    if (strstr(error, "not allowed in cluster mode")) /* SWAPDB would spoil the counts of keys in slots */
        return refuse_for(r, "needs several databases, and a cluster has only database 0",
            "start without cluster-enabled, run BGREWRITEAOF, then enable it again");
    snprintf(what, sizeof what, "failed with an error, %s", error);
    if (load_foreign_command(&r->now->request, error, &foreign))
        return lose_write(r, &foreign, what, true);
    leave_out(r, what);
    return LOAD_DONE;
}

/* Loaders are at different places of the log, so together they may hold more than the server ever did. In the next attempt the first
 * one runs everything. */
static enum load_result
begin_anew_alone(struct loader *l)
{
    uint64_t attempt = l->attempt;
    if (atomic_compare_exchange_strong(&l->sh->attempt, &attempt, attempt + 1))
        log_notice("%s: the region is too full to load it in parallel; loading it again with one process", l->sh->path);
    shm_alloc_release_claims(&l->engine->tx, 0);
    buf_truncate(&l->replies, l->replies.len - buf_pending(&l->replies)); /* it may hold an OOM */
    return LOAD_ANEW;
}

/* It assumes that the rest of the log adds as much for each byte as its beginning has. */
static const char *
memory_remedy(const struct replay *r)
{
    const struct loader *l = r->l;
    const double part = (double)(l->base + r->now->end) / (double)atomic_load(&l->sh->total_bytes);
    return loader_memory_remedy(l, (double)shm_region_used(l->engine->region) / part);
}

static const struct resp_arg *
first_array_key(const struct cmd *c)
{
    for (const struct cmd_key *k = c->keys; k < c->keys + c->nkeys; k++) {
        const struct shm_tree tree = shm_tree_of_db(c->engine->region, k->shard, c->db);
        const struct resp_arg *name = &c->argv[k->arg];
        struct shm_place place;
        if (shm_table_find(&tree, k->position, name->data, name->len, &place) && shm_entry_type(place.entry) == SHM_TYPE_ARRAY)
            return name;
    }
    return NULL;
}

/* A version before 0.10.0 may have skipped an array of this log, and then used its key for another value. A kv-stash logs only
 * writes that succeed. So if an array now keeps a write of another type from any change, that server did not have the array.
 * Returns its key, or NULL. */
static const struct resp_arg *
skipped_array_key(const struct replay *r, const struct cmd *c)
{
    if (c->dirty != 0 || !r->now->grouped || !(c->row->flags & CMD_WRITE) || c->tx->want != SHM_WANT_NOTHING || c->tx->broken)
        return NULL;
    const bool takes_arrays = (c->row->acl & (ACL_ARRAY | ACL_KEYSPACE)) && strncmp(c->row->name, "restore", 7) != 0;
    return takes_arrays ? NULL : first_array_key(c);
}

/* Runs a command in the place of *c, and of its reply. */
static enum exec_result
replay_instead(struct loader *l, struct cmd *c, int argc, const struct resp_arg *argv)
{
    buf_truncate(&l->replies, l->replies.len - buf_pending(&l->replies));
    return exec_replay_open(c, l->engine, &l->session, argc, argv, c->out) == EXEC_REPLAY_READY ? exec_replay(c) : EXEC_CLOSE;
}

static enum exec_result
replay_over_skipped_arrays(struct replay *r, struct cmd *c)
{
    const struct resp_request *q = &r->now->request;
    const struct resp_arg *key;
    enum exec_result result = exec_replay(c);
    for (unsigned left = c->nkeys; left > 0 && result == EXEC_DONE && (key = skipped_array_key(r, c)); left--) {
        result = replay_instead(r->l, c, 2, (struct resp_arg[]){{.data = "DEL", .len = 3}, *key});
        if (result == EXEC_DONE && c->tx->want == SHM_WANT_NOTHING)
            result = replay_instead(r->l, c, q->argc, q->argv);
    }
    return result;
}

static enum load_result
run_now(struct replay *r, struct cmd *c)
{
    struct loader *l = r->l;
    struct shm_tx *tx = &l->engine->tx;
    replay_set_from_redis(!r->now->grouped);
    if ((c->row->flags & CMD_WRITE) && !loader_make_room(l, r->alone, r->now->end - r->now->offset))
        return tx->want == SHM_WANT_LIMIT ? refuse_for(r, "does not fit the region", memory_remedy(r))
                                          : refuse_for(r, "needs more private memory than there is", "free memory");
    enum exec_result result = replay_over_skipped_arrays(r, c);
    if (tx->want == SHM_WANT_LIMIT && l->parts > 1 && l->attempt == 1)
        return begin_anew_alone(l);
    if (tx->want == SHM_WANT_LIMIT || tx->want == SHM_WANT_HEAP || buf_failed(&l->replies)) {
        loading_fail(l->sh, "%s: byte %lu: out of memory; %s", r->f->path, (unsigned long)r->now->offset, memory_remedy(r));
        return LOAD_FAILED;
    }
    if (tx->broken)
        return refuse_damaged(r);
    if (result != EXEC_DONE)
        return refuse(r, "cannot be run while loading an append-only file");
    enum load_result looked = look_at_reply(r, c);
    buf_truncate(&l->replies, l->replies.len - buf_pending(&l->replies));
    l->commands++;
    loader_rest(l, 1);
    return looked;
}

/* Where the loaders meet for the present command: inside it. A loader that has come to its first byte may still look ahead in its shards. */
static uint64_t
meeting_place(const struct replay *r)
{
    return r->now->offset + 1;
}

/* Runs a command that concerns other loaders too, once for all. */
static enum load_result
run_together(struct replay *r, struct cmd *c, uint32_t parts)
{
    bool mine;
    if (!loader_meet(r->l, parts, meeting_place(r), &mine))
        return LOAD_ANEW;
    if (!mine)
        return LOAD_DONE;
    enum load_result result = run_now(r, c);
    if (result == LOAD_DONE)
        loader_met(r->l, meeting_place(r));
    return result;
}

static enum load_result
run_command(struct replay *r)
{
    struct loader *l = r->l;
    const struct resp_request *q = &r->now->request;
    struct resp_out out = {.buf = &l->replies, .version = 2};
    struct load_foreign foreign;
    struct resp_arg dictionary;
    struct cmd c;
    if (cold_share_is_ping(q, &dictionary))
        return load_cold_take(l, dictionary, meeting_place(r), r->alone) ? LOAD_DONE : LOAD_ANEW;
    if (r->now->multi && (is_word(&q->argv[0], "multi", 5) || is_word(&q->argv[0], "exec", 4)))
        return LOAD_DONE;
    switch (exec_replay_open(&c, l->engine, &l->session, q->argc, q->argv, &out)) {
    case EXEC_REPLAY_UNKNOWN:
        if (r->now->grouped) /* a kv-stash has run it, so a start with its settings loses nothing */
            return refuse_for(r, "is a command that this server does not have",
                "start with the version, the modules and the rename-command lines of the server that wrote the file");
        return pass_over(r, "is a command that this version does not have");
    case EXEC_REPLAY_ARITY:
        return pass_over(r, "has a wrong number of arguments");
    case EXEC_REPLAY_NO_MEMORY:
        return refuse(r, "needs more process memory than is available");
    case EXEC_REPLAY_READY:
        break;
    }
    if (selects_nothing(r))
        return refuse_database(r);
    if (l->checks)
        return load_foreign_restore(q, &foreign) ? lose_write(r, &foreign, foreign.why, false) : LOAD_DONE;
    uint32_t parts = parts_of(r, &c);
    if (!(parts & 1u << l->own))
        return LOAD_DONE;
    return parts == 1u << l->own ? run_now(r, &c) : run_together(r, &c, parts);
}

/* ---- one loader or all ------------------------------------------------------------------------------------------------------ */

/* Hands all shards over to the first loader, or each its own back: all meet, so that everything before this place was run. That is at the
 * last command's end, where no other meeting is; each direction has its own byte, because both happen there if the file ends. */
static enum load_result
share_out(struct replay *r, bool alone)
{
    const uint64_t place = r->done - (alone ? 2 : 1);
    bool first;
    if (alone == r->alone)
        return LOAD_DONE;
    if (!loader_meet(r->l, all_parts(r->l), place, &first))
        return LOAD_ANEW;
    if (first)
        loader_met(r->l, place);
    r->alone = alone;
    shm_bare_own(!alone ? 1u << r->l->own : first ? all_parts(r->l) : 0, r->l->parts);
    return LOAD_DONE;
}

static enum load_result
count(struct replay *r)
{
    if (r->l->attempt > 1 && r->l->parts > 1)
        return share_out(r, true);
    if (++r->counted < COUNTED)
        return LOAD_DONE;
    bool alone = r->shared > MEETINGS_MAX;
    r->counted = r->shared = 0;
    return share_out(r, alone);
}

/* ---- batches ----------------------------------------------------------------------------------------------------------------- */

static enum load_result
run(struct replay *r, const struct waiting *w)
{
    xassert_debug(w->offset >= r->done); /* each command runs once, in the order of the file */
    r->now = w;
    enum load_result result = run_command(r);
    r->done = w->end;
    return result == LOAD_DONE ? count(r) : result;
}

/* Between batches: now and then tells the others how far it is, and sees whether they gave up. */
static enum load_result
look_around(struct replay *r)
{
    if (++r->batches % TOLD_EVERY)
        return LOAD_DONE;
    shm_region_progress(r->l->engine->region);
    loader_at(r->l, r->done);
    return loader_given_up(r->l) ? LOAD_ANEW : LOAD_DONE;
}

static enum load_result
run_batch(struct replay *r)
{
    struct loader *l = r->l;
    enum load_result result = LOAD_DONE;
    exec_ahead_forget(l->engine);
    for (unsigned i = 0; i < r->n; i++)
        exec_ahead_add(l->engine, &l->session, &r->batch[i].request, 1);
    exec_ahead_prefetch(l->engine);
    for (unsigned i = 0; i < r->n && result == LOAD_DONE; i++)
        result = run(r, &r->batch[i]);
    r->n = r->nargs = 0;
    return result == LOAD_DONE ? look_around(r) : result;
}

static struct waiting
command_of(const struct aof_in *in, struct resp_arg *argv)
{
    return (struct waiting){.request = {.argc = in->argc, .argv = argv}, .offset = in->offset, .end = in->end, .multi = in->multi,
        .grouped = in->grouped};
}

/* One with more words than a batch has room for is run by itself, from the reader's words. */
static enum load_result
run_alone(struct replay *r)
{
    struct waiting one = command_of(&r->in, r->in.args);
    enum load_result result = run(r, &one);
    return result == LOAD_DONE ? look_around(r) : result;
}

/* Puts the command that was just read in the batch, which is run before it grows too large. */
static enum load_result
add(struct replay *r)
{
    unsigned argc = (unsigned)r->in.argc;
    bool full = r->n == EXEC_BATCH_MAX || argc > BATCH_ARGS - r->nargs;
    enum load_result result = full ? run_batch(r) : LOAD_DONE;
    if (result != LOAD_DONE)
        return result;
    if (argc > BATCH_ARGS)
        return run_alone(r);
    struct resp_arg *argv = &r->args[r->nargs];
    memcpy(argv, r->in.argv, argc * sizeof *argv);
    r->batch[r->n++] = command_of(&r->in, argv);
    r->nargs += argc;
    return LOAD_DONE;
}

/* ---- a file ------------------------------------------------------------------------------------------------------------------ */

/* The tail is not whole. A check is of a log that is written meanwhile, whose end has to be whole: nobody will cut it. */
static enum load_result
end_torn(struct replay *r, bool last)
{
    struct loader *l = r->l;
    const struct aof_in *in = &r->in;
    if (l->checks) {
        loading_fail(l->sh, "%s: byte %lu: %s; " LOADER_REMEDY_CHECK, r->f->path, (unsigned long)in->whole, in->error.text);
        return LOAD_FAILED;
    }
    if (!last) {
        loading_fail(l->sh, "%s: byte %lu: %s, but other parts of the append-only file follow it; " LOADER_REMEDY_CHECK ". " LOADER_REMEDY_EDITED,
            r->f->path, (unsigned long)in->whole, in->error.text);
        return LOAD_FAILED;
    }
    if (!config_yes(l->engine, PARAM_AOF_LOAD_TRUNCATED)) {
        loading_fail(l->sh, "%s: byte %lu: %s, and aof-load-truncated is no; truncate the file with kvstash-cli check --fix, or set aof-load-truncated "
            "yes. " LOADER_REMEDY_EDITED, r->f->path, (unsigned long)in->whole, in->error.text);
        return LOAD_FAILED;
    }
    l->torn = true;
    l->torn_at = in->whole;
    snprintf(l->torn_path, sizeof l->torn_path, "%s", r->f->path);
    return LOAD_DONE;
}

static enum load_result
end_of_file(struct replay *r, enum aof_in_result how, bool last)
{
    struct loader *l = r->l;
    const struct aof_in *in = &r->in;
    if (in->annotated && in->groups)
        loader_saw_ticket(l, in->head.lineage, in->group.last);
    if (l->own == 0 && in->position.len > 0)
        votes_load_position(l->engine->control, in->position.data, in->position.len);
    switch (how) {
    case AOF_IN_END:
        return LOAD_DONE;
    case AOF_IN_TORN:
        return end_torn(r, last);
    case AOF_IN_NO_MEMORY:
        loading_fail(l->sh, "%s: out of memory while reading the command at byte %lu", r->f->path, (unsigned long)in->at);
        return LOAD_FAILED;
    default:
        loading_fail(l->sh, "%s: byte %lu: %s; " LOADER_REMEDY_CHECK ". " LOADER_REMEDY_EDITED, r->f->path, (unsigned long)in->error.offset,
            in->error.text);
        return LOAD_FAILED;
    }
}

/* With --restore-until the file ends earlier, and what is wrong behind that does not matter. */
static enum aof_in_result
next_command(struct replay *r)
{
    enum aof_in_result got = aof_in_next(&r->in);
    return loader_is_past_stop(r->l, got == AOF_IN_COMMAND ? r->in.offset : r->in.whole) ? AOF_IN_END : got;
}

enum load_result
load_aof(struct loader *l, const struct load_file *f, bool last)
{
    static struct replay r; /* the process's only one; too large for the stack */
    enum load_result result = LOAD_DONE;
    enum aof_in_result got = AOF_IN_END;
    size_t from = 0;
    r = (struct replay){.l = l, .f = f};
    if (aof_in_is_rdb(f->bytes, f->n))
        result = load_rdb(l, f, true, &from);
    if (result != LOAD_DONE)
        return result;
    l->session.db = 0;
    aof_in_open(&r.in, f->bytes, f->n, from, 0);
    while (result == LOAD_DONE && (got = next_command(&r)) == AOF_IN_COMMAND)
        result = add(&r);
    if (result == LOAD_DONE)
        result = run_batch(&r);
    if (result == LOAD_DONE)
        result = share_out(&r, false);
    if (result == LOAD_DONE)
        result = end_of_file(&r, got, last);
    xassert_debug(result != LOAD_DONE || (r.n == 0 && !r.alone));
    aof_in_close(&r.in);
    return result;
}
