/* cmd_ft_suggest.c - FT.SUGADD, FT.SUGDEL, FT.SUGGET and FT.SUGLEN.
 *
 * A dictionary of suggestions is a sorted set whose scores are all 0, so that its members are in
 * the order of their bytes. Each is an entry of ft_suggestion.h. Sorted sets' own commands can add
 * other members, which these commands pass over.
 *
 * Process: workers, replicator, loaders. Locks: exec took the key's. Crash: the transaction's.
 */
#include <math.h>

#include "lib/base/real.h"
#include "runtime/exec/keyspace.h"
#include "search/base/ft_top.h"
#include "search/commands/cmd_ft.h"
#include "search/commands/search_call.h"
#include "search/query/ft_suggestion.h"
#include "types/common/option_table.h"
#include "types/zset/type_zset.h"

#define ROWS 5        /* of FT.SUGGET, unless MAX says otherwise */
#define TRIM_RATIO 10 /* of the best score to the lowest that TRIM keeps */

struct dictionary {
    struct cmd *cmd;
    struct key_ref key;
    struct type_at set;
    struct ft_suggestion given; /* the command's second argument */
    struct ft_work work;
    struct type_zset_walk walk;
    struct ft_text entry; /* the walk's current one */
    struct buf whole;     /* of a long one */
};

/* Writes the reply and returns true; or returns false, and the work or the command says why. */
typedef bool dictionary_fn(struct dictionary *d);

static void
run_on_dictionary(struct cmd *c, bool for_write, dictionary_fn *fn)
{
    struct dictionary d = {.cmd = c};
    if (!keyspace_open(c, 0, SHM_TYPE_ZSET, for_write, &d.key, &d.set) ||
        c->tx->want != SHM_WANT_NOTHING)
        return;
    ft_work_begin(&d.work, NULL, NULL);
    if (!(ft_suggestion_create(&d.given, search_text(&c->argv[2]), &d.work) && fn(&d)) &&
        d.work.stop != FT_STOP_NONE)
        search_call_reply_stop(c, &d.work);
    buf_destroy(&d.whole);
    ft_work_end(&d.work);
}

/* Moves the walk in front of the first entry that is not less than `first`. False: there is none.
 * type_zset_by_name would have no defined result beside members with other scores. */
static bool
walk_from(struct dictionary *d, struct ft_text first)
{
    if (!d->set.entry)
        return false;
    const struct type_zset_ranks all = type_zset_by_score(&d->set, &(struct type_zset_scores){0});
    uint64_t low = all.from, high = all.from + all.count;
    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        type_zset_walk_begin(&d->walk, &d->set, middle, false);
        xassert(type_zset_walk_next(&d->walk));
        if (type_string_compare(&d->walk.name, first.bytes, first.len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == all.from + all.count)
        return false;
    type_zset_walk_begin(&d->walk, &d->set, low, false);
    return true;
}

/* False: no further entry has this beginning, or the work has stopped. */
static bool
walk_on(struct dictionary *d, struct ft_text beginning)
{
    if (!type_zset_walk_next(&d->walk) || d->walk.score != 0)
        return false;
    d->entry = (struct ft_text){type_string_whole(&d->walk.name, &d->whole), d->walk.name.len};
    return d->entry.bytes ? ft_text_begins(d->entry, beginning) : ft_fail_memory(&d->work);
}

/* ---- changes ---- */

/* Finds the entry of the given text. old->found says whether there is one, and *was has it then. */
static bool
find_given(struct dictionary *d, struct type_zset_spot *old, struct ft_suggestion *was)
{
    struct ft_text name;
    size_t name_len;
    old->found = false;
    if (!ft_suggestion_write(&d->given, &name, &name_len, &d->work))
        return false;
    name.len = name_len;
    if (walk_from(d, name) && walk_on(d, name) && ft_keep(&d->work, &d->entry) &&
        ft_suggestion_read(was, d->entry))
        type_zset_find(&d->set, d->entry.bytes, d->entry.len, old);
    return d->work.stop == FT_STOP_NONE;
}

struct add_options {
    bool increments;
    const struct resp_arg *payload;
};

static const struct option_table add_options = {
    OPTION_ROWS({OPTION_FLAG("incr", struct add_options, increments)},
        {OPTION_STRING("payload", struct add_options, payload)})};

static bool
add(struct dictionary *d)
{
    struct cmd *c = d->cmd;
    struct add_options o = {0};
    struct type_zset_spot old, spot;
    struct ft_suggestion was, *s = &d->given;
    struct ft_text entry;
    size_t name_len;
    int at = 4;
    if (!option_table_read(c, &add_options, &at, &o) || !find_given(d, &old, &was))
        return false;
    const bool is_number = real_read(cmd_arg(c, 3), cmd_arg_len(c, 3), &s->weight);
    s->weight += old.found && o.increments ? was.weight : 0;
    if (!is_number || !isfinite(s->weight))
        return ft_fail(&d->work, "ERR invalid score");
    if (s->text.len == 0)
        return ft_fail(&d->work, "ERR a suggestion must not be empty");
    s->payload = o.payload ? search_text(o.payload) : old.found ? was.payload : s->payload;
    if (!ft_suggestion_write(s, &entry, &name_len, &d->work))
        return false;
    if (!type_zset_find(&d->set, entry.bytes, entry.len, &spot) || spot.score != 0) {
        /* The new entry comes first, because a set is never empty. */
        if (!type_zset_put(&d->set, &spot, 0) ||
            (old.found && type_zset_find(&d->set, d->entry.bytes, d->entry.len, &old) &&
                !type_zset_remove(&d->set, &old)))
            return false;
        keyspace_changed(c, &d->key, KEYSPACE_MODULE, "ft.sugadd", 1);
    }
    resp_out_int(c->out, (int64_t)type_zset_length(&d->set));
    return true;
}

static bool
remove_given(struct dictionary *d)
{
    struct cmd *c = d->cmd;
    struct type_zset_spot old;
    struct ft_suggestion was;
    if (!find_given(d, &old, &was))
        return false;
    if (old.found) {
        const bool is_last = type_zset_length(&d->set) == 1;
        if (!(is_last ? keyspace_delete(c, &d->key) : type_zset_remove(&d->set, &old)))
            return false;
        keyspace_changed(c, &d->key, KEYSPACE_MODULE, "ft.sugdel", 1);
        if (is_last)
            keyspace_changed(c, &d->key, KEYSPACE_GENERIC, "del", 0);
    }
    resp_out_int(c->out, old.found);
    return true;
}

void
cmd_ft_sugadd(struct cmd *c)
{
    run_on_dictionary(c, true, add);
}

void
cmd_ft_sugdel(struct cmd *c)
{
    run_on_dictionary(c, true, remove_given);
}

/* ---- reading ---- */

struct get_options {
    bool fuzzy, trims, with_scores, with_payloads;
    int64_t rows;
};

static const struct option_table get_options = {
    OPTION_ROWS({OPTION_FLAG("fuzzy", struct get_options, fuzzy)},
        {OPTION_FLAG("trim", struct get_options, trims)},
        {OPTION_FLAG("withscores", struct get_options, with_scores)},
        {OPTION_FLAG("withpayloads", struct get_options, with_payloads)},
        {OPTION_INT("max", struct get_options, rows, 1, INT32_MAX)})};

struct row {
    double score;
    uint64_t number; /* in the walk */
    struct string_view entry;
};

static int
compare_rows(const void *p, const void *q, void *arg)
{
    const struct row *a = p, *b = q;
    (void)arg;
    if (a->score != b->score)
        return a->score > b->score ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

/* A typing error may be in the first character, so a fuzzy search looks at all entries. */
static bool
collect_rows(struct dictionary *d, bool fuzzy, struct ft_top *top)
{
    const struct ft_text beginning = fuzzy ? FT_TEXT("") : d->given.lower;
    if (!walk_from(d, beginning))
        return true;
    for (uint64_t n = 0; walk_on(d, beginning); n++) {
        struct ft_suggestion s;
        if (!cmd_step(d->cmd, (n % 4 == 0) + d->entry.len / 1024))
            return false;
        if (!ft_suggestion_read(&s, d->entry))
            continue;
        const struct row row = {ft_suggestion_score(&s, d->given.lower, fuzzy), n, d->walk.name};
        if (!isnan(row.score) && ft_top_wants(top, &row) && !ft_top_add(top, &row, &d->work))
            return false;
    }
    return d->work.stop == FT_STOP_NONE && ft_top_sort(top, &d->work);
}

static bool
get(struct dictionary *d)
{
    struct resp_out *out = d->cmd->out;
    struct get_options o = {.rows = ROWS};
    int at = 3;
    if (!option_table_read(d->cmd, &get_options, &at, &o))
        return false;
    xassert(o.rows > 0);
    struct ft_top top = {
        .limit = (size_t)o.rows, .size = sizeof(struct row), .compare = compare_rows};
    if (!collect_rows(d, o.fuzzy, &top))
        return false;
    const struct row *rows = top.items;
    while (o.trims && top.count > 1 && rows[0].score > 0 &&
        rows[top.count - 1].score < rows[0].score / TRIM_RATIO)
        top.count--;
    resp_out_array(out, top.count * (1u + o.with_scores + o.with_payloads));
    for (size_t i = 0; i < top.count; i++) {
        const struct row *row = &rows[i];
        const struct ft_text entry = {type_string_whole(&row->entry, &d->whole), row->entry.len};
        struct ft_suggestion s;
        if (!entry.bytes)
            return ft_fail_memory(&d->work);
        xassert(ft_suggestion_read(&s, entry));
        resp_out_bulk(out, s.text.bytes, s.text.len);
        if (o.with_scores)
            resp_out_double(out, row->score);
        if (o.with_payloads && s.payload.len > 0)
            resp_out_bulk(out, s.payload.bytes, s.payload.len);
        else if (o.with_payloads)
            resp_out_null(out);
    }
    return true;
}

void
cmd_ft_sugget(struct cmd *c)
{
    run_on_dictionary(c, false, get);
}

void
cmd_ft_suglen(struct cmd *c)
{
    struct key_ref key;
    struct type_at set;
    if (keyspace_open(c, 0, SHM_TYPE_ZSET, false, &key, &set))
        resp_out_int(c->out, (int64_t)type_zset_length(&set));
}
