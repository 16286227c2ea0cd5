/* cmd_ft_spelling.c - FT.SPELLCHECK and FT.DICTDUMP.
 *
 * A spelling dictionary is a set under its name, so files and replicas have it like any key.
 * FT.DICTADD and FT.DICTDEL run SADD and SREM.
 *
 * Process: workers. Locks: a dictionary's shard while its words are copied.
 * Crash: nothing is changed.
 */
#include "runtime/acl/acl_permit.h"
#include "runtime/exec/keyspace.h"
#include "search/commands/cmd_ft.h"
#include "search/commands/search_call.h"
#include "search/query/ft_spelling.h"
#include "search/store/search_key.h"
#include "types/set/type_set.h"

/* ---- dictionaries ---- */

struct copier {
    struct cmd *cmd;
    struct ft_dictionary *to;
    struct ft_work *work;
    struct buf whole;
};

static bool
copy_word(void *arg, const struct string_view *member)
{
    struct copier *c = arg;
    struct ft_dictionary *d = c->to;
    if (!cmd_step(c->cmd, 1 + member->len / 1024))
        return ft_fail_owner(c->work);
    struct ft_text word = {member->len ? type_string_whole(member, &c->whole) : "", member->len};
    if (!word.bytes)
        return ft_fail_memory(c->work);
    if (!ft_keep(c->work, &word) || !(d->words = ft_grow(c->work, d->words, d->count, sizeof word)))
        return false;
    d->words[d->count++] = word;
    return true;
}

static bool
copy_words(struct cmd *c, const struct type_at *set, struct ft_dictionary *d, struct ft_work *w)
{
    struct copier copier = {.cmd = c, .to = d, .work = w};
    const bool done = !set->entry || type_set_each(set, copy_word, &copier);
    buf_destroy(&copier.whole);
    return done;
}

static int
compare_words(const void *a, const void *b, void *arg)
{
    (void)arg;
    return ft_text_compare(*(const struct ft_text *)a, *(const struct ft_text *)b);
}

static bool
report_sorting(void *cmd, uint64_t steps)
{
    return cmd_step(cmd, steps / SEARCH_STEPS_A_MICROSECOND);
}

void
cmd_ft_dictdump(struct cmd *c)
{
    struct ft_dictionary d = {0};
    struct key_ref key;
    struct type_at set;
    struct ft_work work;
    if (!keyspace_open(c, 0, SHM_TYPE_SET, false, &key, &set))
        return;
    ft_work_begin(&work, report_sorting, c);
    if (copy_words(c, &set, &d, &work) &&
        ft_sort(&work, d.words, d.count, sizeof *d.words, compare_words, NULL)) {
        resp_out_set(c->out, d.count);
        for (size_t i = 0; i < d.count; i++)
            resp_out_bulk(c->out, d.words[i].bytes, d.words[i].len);
    } else {
        search_call_reply_stop(c, &work);
    }
    ft_work_end(&work);
}

static bool
load_dictionary_locked(struct search_call *call, struct ft_dictionary *d, uint64_t position)
{
    struct cmd *c = call->cmd;
    const unsigned shard = shm_region_shard(c->engine->region, position);
    const struct shm_tree tree = shm_tree_of_db(c->engine->region, shard, c->db);
    struct shm_place place;
    struct type_at set;
    if (!shm_table_find(&tree, position, d->name.bytes, d->name.len, &place) ||
        !shm_entry_is(place.entry, SHM_TYPE_SET) ||
        (shm_entry_expiry(place.entry) != -1 && cmd_now(c) > shm_entry_expiry(place.entry)))
        return ft_fail(&call->work, "Dict does not exist: %.*s", FT_SHOW(d->name));
    type_at_open(&set, c->engine->region, shard, place.entry);
    return copy_words(c, &set, d, &call->work);
}

static bool
load_dictionary(struct search_call *call, struct ft_dictionary *d)
{
    const struct cmd *c = call->cmd;
    const struct acl_keys key = {.name = d->name.bytes, .len = d->name.len, .rights = ACL_KEY_READ};
    const uint64_t position = search_key_position(c->engine, d->name);
    struct search_shards shard = {0};
    bool taken;
    if (!acl_permit_keys(c, &key)) {
        acl_permit_log_key(c, key.name, key.len);
        return ft_fail(&call->work, "NOPERM No permissions to read the dictionary's key '%.*s'",
            FT_SHOW(d->name));
    }
    search_shards_add(&shard, shm_region_shard(c->engine->region, position));
    if (!search_call_lock(call, &shard, &taken))
        return false;
    const bool done = load_dictionary_locked(call, d, position);
    search_call_unlock(call, taken);
    return done;
}

/* ---- FT.SPELLCHECK ---- */

static void
reply_misspelling(struct resp_out *out, const struct ft_misspelling *m)
{
    if (out->version == 2) {
        resp_out_array(out, 3);
        resp_out_simple(out, "TERM");
    }
    resp_out_bulk(out, m->word.bytes, m->word.len);
    resp_out_array(out, m->count);
    for (size_t i = 0; i < m->count; i++) {
        const struct ft_correction *c = &m->corrections[i];
        resp_out_map(out, 1);
        if (out->version == 2)
            resp_out_double(out, c->score);
        resp_out_bulk(out, c->word.bytes, c->word.len);
        if (out->version == 3)
            resp_out_double(out, c->score);
    }
}

static bool
reply_misspellings(struct search_call *call, const struct ft_spelling *s)
{
    struct resp_out *out = call->cmd->out;
    const size_t mark = out->buf->len;
    size_t count = 0;
    if (out->version == 3) {
        resp_out_map(out, 1);
        resp_out_simple(out, "results");
    }
    const struct resp_deferred all = resp_out_deferred_begin(out);
    for (uint32_t i = 0; i < s->query->node_count; i++) {
        struct ft_misspelling m;
        if (!ft_spelling_check(s, s->query->nodes[i], &call->view.ft, &m, &call->work))
            return false;
        if (!m.word.bytes)
            continue;
        reply_misspelling(out, &m);
        count++;
        if (out->buf->len - mark > FT_MEMORY_MAX)
            return ft_fail(
                &call->work, "The corrections are limited to 512 MiB: check fewer words");
    }
    (out->version == 2 ? resp_out_deferred_array : resp_out_deferred_map)(out, all, count);
    return true;
}

static bool
spellcheck(struct search_call *call)
{
    struct ft_args args = {call->words, call->word_count, 0, &call->work};
    struct ft_spelling s;
    if (!ft_spelling_read(&s, call->index->schema, search_call_settings(call), &args) ||
        !search_call_view(call, NULL, s.query->options.timeout_ms))
        return false;
    for (size_t i = 0; i < s.dictionary_count; i++)
        if (!load_dictionary(call, &s.dictionaries[i]))
            return false;
    return reply_misspellings(call, &s);
}

void
cmd_ft_spellcheck(struct cmd *c)
{
    search_call_run(
        c, &(struct search_target){.arg = 1, .missing = SEARCH_UNKNOWN_INDEX}, spellcheck);
}
