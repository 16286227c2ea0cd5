/* json_log.c - see json_log.h. */
#include "types/json/json_log.h"

#include "lib/base/sort_steps.h"
#include "lib/base/xassert.h"
#include "lib/json/json_print.h"

/* Commands for one write, beyond one for each key. A replica looks for each place from the root,
 * so more of them could take longer than it takes to read the document. */
#define COMMANDS_MAX 1024u
#define FREE_BYTES 1024u /* for each key, that the commands may have beyond the document's */
#define KEEP 4096u       /* bytes of a buffer that stay for the next command */
#define PATH_BYTES_MAX (1u << 20) /* names may be longer than a replica lets a path be */
#define TOKENS_PER_PROGRESS 1024u

static struct buf path, scratch;
static struct buf deferred; /* for each command: the number of words; each one's length and bytes */

/* For each depth, the element of an array that a path went through last. The next one is counted
 * from there, so all paths together pass over an array once. */
static struct element {
    uint32_t array, token; /* numbers of tokens; `token` is 0 if there was none */
    uint32_t position;     /* in the array */
} passed[JSON_DEPTH_MAX + 1];

bool
json_log_is_rewritten(const struct json_call *j)
{
    return j->work.ambiguous && !j->work.legacy;
}

static bool
logs_places(const struct json_call *j)
{
    return json_log_is_rewritten(j) && !j->log.is_whole;
}

void
json_log_begin(struct json_call *j)
{
    j->log.repeats = false;
    if (logs_places(j))
        memset(passed, 0, sizeof passed);
}

/* ---- paths ----------------------------------------------------------------------------------- */

/* All other characters stand for themselves, because the rules of logs do not know \u. */
static void
append_name(const char *name, size_t len)
{
    buf_append_str(&path, "[\"");
    size_t from = 0;
    for (size_t i = 0; i < len; i++) {
        if (name[i] != '"' && name[i] != '\\')
            continue;
        buf_append(&path, name + from, i - from);
        buf_append_str(&path, "\\");
        from = i;
    }
    buf_append(&path, name + from, len - from);
    buf_append_str(&path, "\"]");
}

static void
append_member(struct json_call *j, const struct json_place *p)
{
    struct json_at key;
    size_t len;
    json_at_root(&key, &j->doc.doc);
    json_at_go(&key, p->member, p->depth);
    const char *name = json_at_string(&key, &scratch, &len);
    if (name)
        append_name(name, len);
    else
        path.failed = true;
}

static void
append_element(struct json_call *j, const struct json_place *p, const struct json_place *array)
{
    struct element *last = &passed[p->depth];
    struct json_at at;
    json_at_root(&at, &j->doc.doc);
    if (last->token != 0 && last->array == array->index) {
        xassert(p->index <= last->token);
        json_match_go(p, &at);
        last->position -= json_at_count_before(&at, last->token);
    } else {
        json_at_go(&at, array->index + 1, p->depth);
        last->position = json_at_count_before(&at, p->index);
    }
    last->array = array->index;
    last->token = p->index;
    buf_printf(&path, "[%u]", last->position);
}

void
json_log_locate(struct json_call *j, const struct json_place *place)
{
    const struct json_place *way[JSON_DEPTH_MAX + 1]; /* from the place up, without the root */
    unsigned n = 0;
    if (!logs_places(j))
        return;
    for (; place && place->parent != JSON_NOWHERE; n++) {
        xassert(n <= JSON_DEPTH_MAX && place->depth <= JSON_DEPTH_MAX);
        way[n] = place;
        place = json_match_place(j->found, place->parent);
    }
    buf_clear(&path, KEEP);
    buf_append_str(&path, "$");
    while (n-- > 0) {
        if (way[n]->member != way[n]->index)
            append_member(j, way[n]);
        else
            append_element(j, way[n], json_match_place(j->found, way[n]->parent));
    }
    j->log.bytes += path.len;
    const uint64_t document = place ? type_json_bytes(&j->doc) : j->log.bytes;
    j->log.is_whole = j->log.bytes > document + (uint64_t)FREE_BYTES * j->c->nkeys ||
        j->log.commands >= COMMANDS_MAX + j->c->nkeys;
}

void
json_log_locate_member(struct json_call *j, const char *name, size_t len)
{
    if (logs_places(j))
        append_name(name, len);
}

/* ---- commands -------------------------------------------------------------------------------- */

void
json_log_defer(struct json_call *j, size_t n, const struct shm_effect_arg *words)
{
    if (j->log.deferred++ == 0)
        buf_clear(&deferred, KEEP); /* an undone run may have left some */
    buf_append(&deferred, &n, sizeof n);
    for (size_t i = 0; i < n; i++) {
        buf_append(&deferred, &words[i].len, sizeof words[i].len);
        buf_append(&deferred, words[i].data, words[i].len);
    }
}

static size_t
take_size(const char **at)
{
    size_t n;
    memcpy(&n, *at, sizeof n);
    *at += sizeof n;
    return n;
}

static void
log_deferred(struct json_call *j)
{
    const char *at = deferred.data;
    for (; j->log.deferred > 0 && !buf_failed(&deferred); j->log.deferred--) {
        const size_t n = take_size(&at);
        buf_truncate(&scratch, 0);
        for (size_t i = 0; i < n; i++) {
            const size_t len = take_size(&at);
            buf_append(&scratch, &(struct shm_effect_arg){at, len}, sizeof(struct shm_effect_arg));
            at += len;
        }
        if (buf_failed(&scratch))
            break;
        cmd_effect(j->c, (int)n, (const struct shm_effect_arg *)(const void *)scratch.data);
    }
    if (j->log.deferred > 0)
        json_call_no_memory(j->c);
}

void
json_log_command(
    struct json_call *j, const char *command, int n, const struct shm_effect_arg *words)
{
    if (logs_places(j) && path.len > PATH_BYTES_MAX)
        j->log.is_whole = true;
    if (!logs_places(j))
        return;
    const struct shm_effect_arg head[] = {
        {command, strlen(command)}, {j->ref.name, j->ref.name_len}, {path.data, path.len}};
    buf_clear(&scratch, KEEP);
    buf_append(&scratch, head, sizeof head);
    if (n > 0)
        buf_append(&scratch, words, (size_t)n * sizeof *words);
    if (buf_failed(&path) || buf_failed(&scratch)) {
        json_call_no_memory(j->c);
        return;
    }
    json_log_defer(j, 3 + (size_t)n, (const struct shm_effect_arg *)(const void *)scratch.data);
    for (int i = 0; j->log.repeats && i < n; i++)
        j->log.bytes += words[i].len;
    j->log.repeats = true;
    j->log.commands++;
}

/* ---- whole documents ------------------------------------------------------------------------- */

static void
print_document(struct cmd *c, struct type_at *v, struct buf *text)
{
    struct type_json doc;
    struct json_at at;
    struct json_print p = {.out = text};
    type_json_open(&doc, v);
    json_at_root(&at, &doc.doc);
    for (uint32_t left = json_token_below(json_at_token(&at)); left > 0; left--) {
        json_print_token(&p, json_at_token(&at));
        json_at_step(&at);
        if (left % TOKENS_PER_PROGRESS == 0)
            cmd_progress(c);
    }
    json_print_token(&p, json_at_token(&at));
}

/* JSON.SET keeps the key's expiry. */
static bool
log_document(struct cmd *c, unsigned k)
{
    struct key_ref ref;
    struct type_at v;
    struct buf text = {0};
    if (!keyspace_open(c, k, SHM_TYPE_JSON, true, &ref, &v))
        return false;
    if (!v.entry) {
        cmd_effectf(c, "JSON.DEL %b $", ref.name, (size_t)ref.name_len);
        return true;
    }
    print_document(c, &v, &text);
    bool ok = !buf_failed(&text);
    if (ok)
        cmd_effectf(c, "JSON.SET %b $ %b", ref.name, (size_t)ref.name_len, text.data, text.len);
    else
        json_call_no_memory(c);
    buf_destroy(&text);
    return ok;
}

/* Orders key numbers by the keys' names. Only JSON.MSET has several keys, one in each triple. */
static int
compare_keys(const void *a, const void *b, void *command)
{
    const struct cmd *c = command;
    int x = 1 + 3 * *(const int *)a, y = 1 + 3 * *(const int *)b;
    size_t n = cmd_arg_len(c, x), m = cmd_arg_len(c, y);
    return n != m ? (n > m) - (n < m) : memcmp(cmd_arg(c, x), cmd_arg(c, y), n);
}

/* Logs each document once, though JSON.MSET may name its key many times. */
static bool
log_documents(struct cmd *c)
{
    struct buf room = {0};
    if (!buf_reserve(&room, c->nkeys * sizeof(int))) {
        json_call_no_memory(c);
        return false;
    }
    int *keys = (int *)(void *)room.data;
    for (unsigned k = 0; k < c->nkeys; k++)
        keys[k] = (int)k;
    sort_steps(keys, c->nkeys, sizeof *keys, compare_keys, c, cmd_progress_callback, c);
    bool ok = true;
    for (unsigned i = 0; ok && i < c->nkeys; i++)
        if (i == 0 || compare_keys(&keys[i - 1], &keys[i], c) != 0)
            ok = log_document(c, (unsigned)keys[i]);
    buf_destroy(&room);
    return ok;
}

/* A write that has changed something without a command has made or deleted the whole document. */
bool
json_log_end(struct json_call *j)
{
    struct cmd *c = j->c;
    const bool needs_documents = j->log.is_whole ||
        (json_log_is_rewritten(j) && j->log.deferred == 0);
    const bool logs = c->dirty > 0 && shm_tx_logging(c->tx);
    const bool has_buffers = j->log.bytes > 0 || j->log.deferred > 0;
    if (logs && !needs_documents)
        log_deferred(j);
    if (has_buffers) {
        buf_clear(&path, KEEP);
        buf_clear(&scratch, KEEP);
        buf_clear(&deferred, KEEP);
    }
    return c->tx->want == SHM_WANT_NOTHING && (!logs || !needs_documents || log_documents(c));
}

void
json_log_value(struct cmd *c, const char *text, size_t n)
{
    struct shm_effect_arg words[4] = {[3] = {text, n}};
    if (c->dirty == 0 || c->effect_given)
        return;
    for (int i = 0; i < 3; i++)
        words[i] = (struct shm_effect_arg){cmd_arg(c, i), cmd_arg_len(c, i)};
    cmd_effect(c, 4, words);
}
