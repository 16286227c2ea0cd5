/* function_store.c - reads and writes the stored libraries (see function_store.h).
 *
 * A library is an entry like a string key's: its name and its text.
 */
#include "runtime/lua/function_store.h"

#include "lib/format/move_record.h"
#include "lib/format/restore_mark.h"
#include "runtime/acl/acl_list.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/keyspace_flush.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/control.h"
#include "runtime/server/moving.h"
#include "runtime/server/received.h"
#include "runtime/server/restoring.h"

uint64_t
function_store_version(const struct engine *e)
{
    return atomic_load_explicit(&e->control->functions_changed, memory_order_acquire) + 1;
}

static void
function_store_changed(struct engine *e)
{
    atomic_fetch_add_explicit(&e->control->functions_changed, 1, memory_order_release);
}

void
function_store_wiped(struct engine *e)
{
    function_store_changed(e);
    restoring_shared(e->control)->marked = 0;
    restoring_shared(e->control)->receipt = 0;
    restoring_shared(e->control)->users = 0;
    restoring_shared(e->control)->move_ms = 0;
    acl_shared(e->control)->sent = 0;
}

static bool
set_word(struct cmd *c, uint64_t *word, uint64_t value)
{
    if (!c->tx->bare)
        return shm_tx_set64(c->tx, word, value);
    *word = value; /* a loader has no CHANNELS, and undoes nothing */
    return true;
}

/* A replica has the users in force before it acknowledges their library. */
static bool
take_users(struct cmd *c, struct user_text code, bool is_first)
{
    struct engine *e = c->engine;
    struct buf list = {0};
    uint64_t version;
    bool ok = true;
    if (!acl_list_is_on(e))
        return acl_list_set_version(e, 0);
    user_list_unwrap(code, &list);
    if (buf_failed(&list))
        c->tx->want = SHM_WANT_HEAP;
    else if (user_list_check(user_text_of(&list), &version) && version != 0)
        ok = acl_list_take(e, user_text_of(&list), version) &&
            (!is_first || acl_list_keep_former(e));
    buf_destroy(&list);
    return ok && c->tx->want == SHM_WANT_NOTHING;
}

static bool
note_users(struct cmd *c, struct user_text code)
{
    struct engine *e = c->engine;
    const bool is_list = code.bytes && user_list_is_library(code);
    const bool is_from_primary = !c->tx->bare && e->exec.applies && !acl_list_has_agent(e);
    const bool is_first = restoring_shared(e->control)->users == 0;
    return set_word(c, &restoring_shared(e->control)->users, is_list) &&
        set_word(c, &acl_shared(e->control)->sent, 0) &&
        (!is_list || !is_from_primary || take_users(c, code, is_first));
}

/* A damaged record keeps writers out too. */
static uint64_t
time_of_record(const char *code, size_t len)
{
    struct move_record record;
    if (!move_record_read(&record, code, len))
        return MOVING_NO_TIME;
    if (record.state == MOVE_SWITCHED)
        return MOVING_OVER;
    return record.time_ms > MOVING_NO_TIME ? (uint64_t)record.time_ms : MOVING_NO_TIME;
}

/* The library of this name was stored with this code, or deleted (NULL). */
static bool
note_reserved(struct cmd *c, const char *name, size_t len, const char *code, size_t code_len)
{
    struct restoring_sh *r = restoring_shared(c->engine->control);
    struct restore_receipts receipts;
    const enum reserved_id id = reserved_of_name(name, len);
    /* A restore ends, here or at the primary. The snapshot waits for this transaction's locks. */
    if (id == RESERVED_MARK && !code && !c->tx->bare)
        received_ask_save(c->engine->control);
    if (id == RESERVED_MARK)
        return set_word(c, &r->marked, code != NULL);
    if (id == RESERVED_USERS)
        return note_users(c, (struct user_text){code, code_len});
    if (id == RESERVED_MOVE)
        return set_word(c, &r->move_ms, code ? time_of_record(code, code_len) : 0);
    if (id != RESERVED_RECEIPTS)
        return true;
    restore_receipts_read(&receipts, code, code_len);
    return set_word(c, &r->receipt, receipts.all[0].id);
}

/* Is this library the list of receipts? */
static bool
read_receipts(const struct string_view *v, struct restore_receipts *receipts)
{
    char code[RESTORE_RECEIPTS_TEXT];
    size_t len = v->len < sizeof code ? v->len : 0;
    type_string_copy(v, 0, code, len);
    return restore_receipts_read(receipts, code, len) && receipts->count > 0;
}

static enum reserved_id
reserved_of_view(const struct string_view *v)
{
    char head[RESERVED_HEAD_BYTES];
    const size_t len = v->len < sizeof head ? v->len : sizeof head;
    type_string_copy(v, 0, head, len);
    return reserved_of_code(head, len);
}

/* Without memory the buffer has failed. */
static void
append_text(struct buf *to, const struct string_view *v)
{
    if (!buf_reserve(to, v->len))
        return;
    type_string_copy(v, 0, to->data + to->len, v->len);
    to->len += v->len;
}

static bool
has_reserved(const struct engine *e, enum reserved_id id)
{
    const struct restoring_sh *r = restoring_shared(e->control);
    const volatile uint64_t *const words[] = {[RESERVED_MARK] = &r->marked,
        [RESERVED_RECEIPTS] = &r->receipt,
        [RESERVED_MOVE] = &r->move_ms,
        [RESERVED_USERS] = &r->users};
    _Static_assert(sizeof words / sizeof words[0] == RESERVED_NONE, "each row has a word");
    return *words[id] != 0;
}

bool
function_store_enter(struct cmd *c)
{
    return cmd_enter_all(c) && channels_enter(c->engine);
}

/* Looks a library up for a change. It turns keyspace events off, and returns them for the caller to
 * restore. */
static uint32_t
find_for_write(struct cmd *c, const char *name, size_t len, struct key_ref *ref)
{
    uint32_t events = c->engine->exec.events;
    c->engine->exec.events = 0;
    function_store_changed(c->engine);
    keyspace_find(c, shm_region_functions(c->engine->region), name, len, true, ref);
    return events;
}

static bool
put_text(struct cmd *c, const char *name, size_t len, const char *code, size_t code_len)
{
    struct key_ref ref;
    struct string_plan plan;
    uint32_t events = find_for_write(c, name, len, &ref);
    type_string_plan_raw(&plan, code, code_len, type_string_key_part(len));
    bool ok = c->tx->want == SHM_WANT_NOTHING && keyspace_put_string(c, &ref, &plan, -1);
    c->engine->exec.events = events;
    return ok;
}

bool
function_store_put(struct cmd *c, const char *name, size_t len, const char *code, size_t code_len)
{
    return put_text(c, name, len, code, code_len) && note_reserved(c, name, len, code, code_len);
}

bool
function_store_put_mark(struct cmd *c)
{
    return function_store_put(c, RESTORE_MARK_NAME, strlen(RESTORE_MARK_NAME), RESTORE_MARK_CODE,
        strlen(RESTORE_MARK_CODE));
}

bool
function_store_get_receipts(struct cmd *c, struct restore_receipts *receipts)
{
    struct buf code = {0};
    const bool ok = function_store_get(c, RESERVED_RECEIPTS, &code);
    restore_receipts_read(receipts, code.data, code.len);
    buf_destroy(&code);
    return ok;
}

bool
function_store_put_receipts(struct cmd *c, const struct restore_receipts *receipts)
{
    char code[RESTORE_RECEIPTS_TEXT];
    size_t len = restore_receipts_write(receipts, code);
    return function_store_put(c, RESTORE_RECEIPTS_NAME, strlen(RESTORE_RECEIPTS_NAME), code, len);
}

bool
function_store_get(struct cmd *c, enum reserved_id id, struct buf *code)
{
    const char *name = reserved_rows[id].name;
    struct key_ref ref;
    struct string_view v;
    c->engine->exec.events = find_for_write(c, name, strlen(name), &ref);
    if (c->tx->want != SHM_WANT_NOTHING || !keyspace_found(&ref))
        return c->tx->want == SHM_WANT_NOTHING;
    type_string_view(&v, c->engine->region, ref.place.entry);
    if (!buf_reserve(code, v.len)) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    type_string_copy(&v, 0, code->data, v.len);
    code->len = v.len;
    return true;
}

bool
function_store_delete(struct cmd *c, const char *name, size_t len, bool *found)
{
    struct key_ref ref;
    uint32_t events = find_for_write(c, name, len, &ref);
    *found = keyspace_found(&ref);
    bool ok = c->tx->want == SHM_WANT_NOTHING && (!*found || keyspace_delete(c, &ref));
    c->engine->exec.events = events;
    return ok && note_reserved(c, name, len, NULL, 0);
}

/* The reserved libraries come back unchanged, so the control page and the users stay as they
 * are. */
bool
function_store_flush(struct cmd *c)
{
    const struct shm_region *r = c->engine->region;
    struct buf kept[RESERVED_NONE] = {0};
    bool ok = true;
    for (enum reserved_id id = 0; id < RESERVED_NONE && ok; id++)
        ok = !has_reserved(c->engine, id) || function_store_get(c, id, &kept[id]);
    function_store_changed(c->engine);
    for (unsigned shard = 0; shard < r->nshards && ok; shard++)
        ok = keyspace_flush(c, shard, shm_region_functions(r), shm_region_functions(r) + 1);
    for (enum reserved_id id = 0; id < RESERVED_NONE; id++) {
        const char *name = reserved_rows[id].name;
        if (ok && kept[id].len > 0)
            ok = put_text(c, name, strlen(name), kept[id].data, kept[id].len);
        buf_destroy(&kept[id]);
    }
    return ok;
}

/* Needs CHANNELS. */
static void
visit_all(struct shm_region *r, void (*visit)(void *, uint64_t, struct shm_place *), void *arg)
{
    for (unsigned shard = 0; shard < r->nshards; shard++) {
        struct shm_tree t = shm_tree_of_db(r, shard, shm_region_functions(r));
        uint64_t cursor = 0;
        while (t.sh->root && shm_table_scan(&t, &cursor, visit, arg))
            shm_region_progress(r);
    }
}

static void
look_for_mark(void *arg, uint64_t position, struct shm_place *place)
{
    struct engine *e = arg;
    struct string_view v;
    struct restore_receipts receipts;
    (void)position;
    type_string_view(&v, e->region, place->entry);
    if (read_receipts(&v, &receipts))
        restoring_shared(e->control)->receipt = receipts.all[0].id;
    if (reserved_of_view(&v) == RESERVED_USERS)
        restoring_shared(e->control)->users = 1;
    if (reserved_of_view(&v) == RESERVED_MARK)
        restoring_shared(e->control)->marked = 1;
    if (reserved_of_view(&v) == RESERVED_MOVE) {
        struct buf code = {0};
        append_text(&code, &v);
        restoring_shared(e->control)->move_ms = code.len > 0 ? time_of_record(code.data, code.len)
                                                             : MOVING_NO_TIME;
        buf_destroy(&code);
    }
}

void
function_store_find_mark(struct engine *e)
{
    struct restoring_sh *r = restoring_shared(e->control);
    if (atomic_load(&r->looked))
        return;
    /* Loaders take no locks, and note the mark themselves. */
    if (atomic_load(&e->region->header->state) != SHM_REGION_LOADING) {
        channels_lock(e);
        visit_all(e->region, look_for_mark, e);
        channels_unlock(e);
        restoring_warn(e->control);
    }
    atomic_store(&r->looked, 1);
}

struct copy {
    const struct shm_region *region;
    struct buf *texts;
    struct restore_receipts *receipts;
    enum reserved_id id;
};

static void
copy_reserved(void *arg, uint64_t position, struct shm_place *place)
{
    const struct copy *copy = arg;
    struct string_view v;
    (void)position;
    type_string_view(&v, copy->region, place->entry);
    if (reserved_of_view(&v) == copy->id)
        append_text(copy->texts, &v);
}

bool
function_store_copy_reserved(struct engine *e, enum reserved_id id, struct buf *code)
{
    struct copy copy = {.region = e->region, .texts = code, .id = id};
    channels_lock(e);
    visit_all(e->region, copy_reserved, &copy);
    channels_unlock(e);
    return !buf_failed(code);
}

static void
copy_receipts(void *arg, uint64_t position, struct shm_place *place)
{
    const struct copy *copy = arg;
    struct string_view v;
    struct restore_receipts receipts;
    (void)position;
    type_string_view(&v, copy->region, place->entry);
    if (read_receipts(&v, &receipts))
        *copy->receipts = receipts;
}

void
function_store_copy_receipts(struct engine *e, struct restore_receipts *receipts)
{
    struct copy copy = {.region = e->region, .receipts = receipts};
    *receipts = (struct restore_receipts){0};
    channels_lock(e);
    visit_all(e->region, copy_receipts, &copy);
    channels_unlock(e);
}

static void
copy_visible_text(void *arg, uint64_t position, struct shm_place *place)
{
    const struct copy *copy = arg;
    struct string_view v;
    (void)position;
    type_string_view(&v, copy->region, place->entry);
    if (reserved_is(reserved_of_view(&v), RESERVED_HIDDEN))
        return;
    buf_append(copy->texts, &v.len, sizeof v.len);
    append_text(copy->texts, &v);
}

bool
function_store_copy(struct engine *e, struct buf *texts)
{
    struct copy copy = {.region = e->region, .texts = texts};
    channels_lock(e);
    visit_all(e->region, copy_visible_text, &copy);
    channels_unlock(e);
    return !buf_failed(texts);
}

uint64_t
function_store_count(const struct engine *e)
{
    uint64_t count = 0;
    const struct shm_region *r = e->region;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        count +=
            *(volatile uint64_t *)&shm_region_dbroot(r, shard, shm_region_functions(r))->tree.count;
    for (enum reserved_id id = 0; id < RESERVED_NONE && count > 0; id++)
        count -= reserved_is(id, RESERVED_HIDDEN) && has_reserved(e, id);
    return count;
}
