/* move_compare.c - see move_compare.h. */
#include "cli/move/move_compare.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "cli/move/move_series.h"
#include "cli/move/value_digest.h"
#include "cli/progress.h"
#include "cli/transfer/import_request.h"
#include "lib/base/clock.h"
#include "lib/base/keyslot.h"

#define SCAN_COUNT "1000"
#define HORIZON_MS 1000
#define FOLLOW_MS 40 /* the comparison leaves the streams alone for so long */

enum verdict {
    SAME,
    UNKNOWN, /* the next pass compares the key again */
    DIFFERENT,
    LOST,      /* the stream cannot keep it equal, so the pause copies it */
    SAME_HEAD, /* of two time series; their samples decide */
};

bool
move_compare_is_in_time(struct move_compare *c)
{
    const int64_t left_ms = c->deadline_ms - clock_ms();
    if (c->deadline_ms == 0)
        return move_may_go_on(c->f->fault);
    if (left_ms <= 0)
        return move_fail(c->f->fault, MOVE_FAULT_FINAL,
            "the last writes could not be applied and compared in time: check the network, try "
            "again with fewer writes and no slots moving, or raise --max-pause");
    move_side_limit_wait(c->f->from, (int)left_ms);
    move_side_limit_wait(c->f->to, (int)left_ms);
    return move_may_go_on(c->f->fault);
}

/* The follower's present goal is older than this call. If it has one, it must reach the next too. */
bool
move_compare_catch_up(struct move_compare *c)
{
    struct move_follow *f = c->f;
    for (unsigned goals = f->goal_ms == 0 ? 1 : 2; goals > 0; goals -= f->goal_ms == 0)
        if (!move_compare_is_in_time(c) || !move_follow_round(f))
            return false;
    c->followed_ms = clock_ms();
    return true;
}

/* ---- one key --------------------------------------------------------------------------------- */

static bool
is_there(const struct move_value *v, int64_t horizon_ms)
{
    return v->state == MOVE_VALUE_PRESENT && (v->expires_ms < 0 || v->expires_ms > horizon_ms);
}

static bool
have_same_bytes(const struct resp_value *a, const struct resp_value *b)
{
    return a->len == b->len && a->len > IMPORT_PAYLOAD_BYTES &&
        memcmp(a->text, b->text, a->len - (IMPORT_PAYLOAD_BYTES - 1)) == 0;
}

static bool
digest_of(struct move_compare *c, const struct move_value *v, int64_t horizon_ms,
    struct value_digest *digest)
{
    struct item item = {.kind = ITEM_KEY};
    *digest = (struct value_digest){0};
    return !is_there(v, horizon_ms) ||
        (move_payload_read(&c->payload, move_value_dump(v), &item) &&
            value_digest_of(&c->reader, &item, horizon_ms, digest));
}

static bool
is_vector_set(const struct move_value *v)
{
    uint64_t id;
    if (v->state != MOVE_VALUE_PRESENT || v->dump->len <= IMPORT_PAYLOAD_BYTES)
        return false;
    struct rdb_read r = rdb_read_of(v->dump->text, 1, v->dump->len);
    return rdb_form_of_byte((uint8_t)v->dump->text[0], false) == RDB_FORM_MODULE_2 &&
        rdb_read_length(&r, &id) && id == rdb_form_module_id("vectorset", RDB_MODULE_VERSION(id));
}

static enum verdict
judge(struct move_compare *c, const struct move_value *from, const struct move_value *to,
    int64_t horizon_ms)
{
    struct value_digest ours, theirs;
    if (from->state == MOVE_VALUE_UNREAD || to->state == MOVE_VALUE_UNREAD)
        return UNKNOWN;
    if (c->f->from->product == MOVE_REDIS && is_vector_set(from) &&
        !key_set_has(&c->copied, from->key->db, from->key->name))
        return LOST;
    const bool has_both = is_there(from, horizon_ms) && is_there(to, horizon_ms);
    const bool same_time = !has_both || from->expires_ms == to->expires_ms;
    if (has_both && same_time && have_same_bytes(from->dump, to->dump))
        return SAME;
    if (!digest_of(c, from, horizon_ms, &ours) || !digest_of(c, to, horizon_ms, &theirs))
        return DIFFERENT;
    if (ours.sum == theirs.sum && same_time) {
        c->by_type += ours.is_of_type && c->is_scanning;
        return ours.is_series ? SAME_HEAD : SAME;
    }
    const bool may_have_expired = to->state == MOVE_VALUE_ABSENT || from->expires_ms >= 0 ||
        ours.has_times;
    return c->f->to->product != MOVE_KVSTASH && from->state == MOVE_VALUE_PRESENT &&
            may_have_expired
        ? LOST
        : DIFFERENT;
}

/* A rule's destination changes although no stream names it. So only the pause can show that samples
 * differ. False: a connection is lost. */
static bool
judge_samples(struct move_compare *c, const struct move_value *from, const struct move_value *to,
    enum verdict *v)
{
    bool are_same;
    if (!move_series_compare(c->f->from, from->shard, c->f->to, to->shard, from->key, &are_same))
        return false;
    *v = are_same ? SAME : c->deadline_ms == 0 ? UNKNOWN : DIFFERENT;
    return true;
}

/* ---- some keys ------------------------------------------------------------------------------- */

/* A key that the follower has yet to copy by value stays unread, so the next pass has it again. */
static void
aim(struct move_follow *f, const struct set_key *key, struct move_value *from,
    struct move_value *to)
{
    const unsigned slot = keyslot_of(key->name.data, key->name.len);
    const bool is_pending = key_set_has(&f->unread, key->db, key->name);
    *from = (struct move_value){
        .key = key, .shard = is_pending ? MOVE_NOBODY : f->slots.claimer[slot]};
    *to = (struct move_value){.key = key, .shard = (uint16_t)move_side_owner(f->to, slot)};
}

static bool
compare_keys(struct move_compare *c, const struct set_key *const *keys, size_t count)
{
    struct move_follow *f = c->f;
    struct move_value from[MOVE_VALUES_MAX], to[MOVE_VALUES_MAX];
    for (size_t i = 0; i < count; i++)
        aim(f, keys[i], &from[i], &to[i]);
    bool ok = move_values_ask(f->to, to, count, MOVE_VALUES_WHOLE) &&
        move_values_read(f->from, from, count, MOVE_VALUES_WHOLE) &&
        move_values_receive(f->to, to, count, MOVE_VALUES_WHOLE);
    c->allowed = move_values_next_count(from, count, c->allowed);
    const int64_t horizon_ms = clock_wall_ms() + c->skew_ms + HORIZON_MS;
    for (size_t i = 0; i < count && ok; i++) {
        struct key_set *const sets[] = {
            [UNKNOWN] = &f->written, [DIFFERENT] = &c->differing, [LOST] = &c->lost};
        enum verdict v = judge(c, &from[i], &to[i], horizon_ms);
        ok = v != SAME_HEAD ||
            (move_compare_is_in_time(c) && judge_samples(c, &from[i], &to[i], &v));
        if (ok && v != SAME)
            key_set_add(sets[v], keys[i]->db, keys[i]->name);
    }
    move_values_free(from, count);
    move_values_free(to, count);
    return ok;
}

/* The scan of the source has compared the keys that both sides have. */
static bool
find_extra_keys(struct move_compare *c, const struct set_key *const *keys, size_t count)
{
    struct move_value from[MOVE_VALUES_MAX], unused;
    for (size_t i = 0; i < count; i++)
        aim(c->f, keys[i], &from[i], &unused);
    if (!move_values_read(c->f->from, from, count, MOVE_VALUES_NO_DUMP))
        return false;
    for (size_t i = 0; i < count; i++)
        if (from[i].state != MOVE_VALUE_PRESENT)
            key_set_add(&c->f->written, keys[i]->db, keys[i]->name);
    return true;
}

/* The streams come first: the target must not fall behind because of the comparison. */
static bool
keep_following(struct move_compare *c)
{
    if (c->deadline_ms != 0 || clock_ms() - c->followed_ms < FOLLOW_MS)
        return move_compare_is_in_time(c);
    return move_compare_catch_up(c);
}

/* ---- the end of a pass ----------------------------------------------------------------------- */

static bool
has_no_difference(struct move_compare *c)
{
    char example[RESTORE_NAME_SHOWN + 48] = "";
    uint64_t count = 0;
    for (struct set_key *key; (key = key_set_take(&c->differing)); free(key))
        if (!key_set_has(&c->f->written, key->db, key->name) && count++ == 0)
            snprintf(example, sizeof example, "'%.*s' in database %" PRIu64,
                (int)MIN(key->name.len, RESTORE_NAME_SHOWN), key->name.data, key->db);
    key_set_clear(&c->differing);
    return count == 0 ||
        move_fail(c->f->fault, MOVE_FAULT_FINAL,
            "%" PRIu64 " keys differ, such as %s: make sure that no client writes to the target, "
            "and make a new copy with --replace%s",
            count, example, move_side_expiry_hint(c->f->to));
}

static bool
end_pass(struct move_compare *c)
{
    struct move_follow *f = c->f;
    if (!move_compare_catch_up(c))
        return false;
    if (f->has_written_all)
        return move_fail(f->fault, MOVE_FAULT_PASSING,
            "the source has run a command that may change any key, such as SWAPDB");
    if (c->differing.has_failed || c->lost.has_failed)
        return move_fail_for_memory(f->fault);
    return has_no_difference(c);
}

/* ---- passes ---------------------------------------------------------------------------------- */

static bool
take_scanned(
    struct move_compare *c, struct move_side *s, uint64_t db, const struct resp_value *names)
{
    struct set_key keys[MOVE_VALUES_MAX];
    const struct set_key *chosen[MOVE_VALUES_MAX];
    for (size_t i = 0; i < names->count;) {
        size_t count = 0;
        const size_t allowed = s == c->f->from ? c->allowed : MOVE_VALUES_MAX; /* no values */
        for (; i < names->count && count < allowed; i++) {
            const struct resp_value *name = &names->child[i];
            keys[count] = (struct set_key){
                .db = db, .name = {.data = name->text, .len = name->len}};
            chosen[count] = &keys[count];
            count += name->text && !key_set_has(&c->f->written, db, keys[count].name);
        }
        if (!(s == c->f->from ? compare_keys : find_extra_keys)(c, chosen, count) ||
            !keep_following(c))
            return false;
    }
    return true;
}

/* Rounds select other databases on the same connection. */
static bool
scan_database(struct move_compare *c, struct move_side *s, unsigned shard, uint64_t db,
    struct progress *progress, uint64_t *scanned)
{
    char cursor[64] = "0", number[24];
    bool ok;
    c->allowed = MOVE_VALUES_FIRST; /* its values may be far larger than the last database's */
    snprintf(number, sizeof number, "%" PRIu64, db);
    do {
        struct resp_value *step = move_side_tell(s, shard, RESTORE_WORDS("SELECT", number))
            ? move_side_ask(s, shard, RESTORE_WORDS("SCAN", cursor, "COUNT", SCAN_COUNT))
            : NULL;
        ok = step &&
            ((step->count == 2 && step->child[0].text) ||
                move_fail(
                    s->fault, MOVE_FAULT_FINAL, "the %s has answered SCAN wrongly", s->role)) &&
            take_scanned(c, s, db, &step->child[1]) && keep_following(c);
        if (ok) {
            snprintf(cursor, sizeof cursor, "%s", step->child[0].text);
            progress_at(progress, *scanned += step->child[1].count, NULL);
        }
        resp_value_destroy(step);
    } while (ok && strcmp(cursor, "0") != 0);
    return ok;
}

/* A database that gets its first key later has only written keys. */
static bool
scan_side(struct move_compare *c, struct move_side *s, const char *what, uint64_t *scanned)
{
    struct progress progress;
    uint64_t db, keys;
    bool ok = true;
    progress_begin(&progress, what, PROGRESS_KEYS, 0, move_side_keys(c->f->from), s->o.quiet);
    for (unsigned shard = 0; shard < move_side_count(s) && ok; shard++) {
        struct resp_value *info = move_side_ask(s, shard, RESTORE_WORDS("INFO", "keyspace"));
        ok = info != NULL;
        for (const char *at = ok ? info->text : NULL;
             ok && at && move_side_next_database(&at, &db, &keys);)
            ok = scan_database(c, s, shard, db, &progress, scanned);
        resp_value_destroy(info);
    }
    progress_end(&progress);
    return ok;
}

static bool
note_clocks(struct move_compare *c, struct move_side *s)
{
    for (unsigned shard = 0; shard < move_side_count(s); shard++) {
        const int64_t asked_ms = clock_wall_ms();
        struct resp_value *time = move_side_ask(s, shard, RESTORE_WORDS("TIME"));
        if (!time)
            return false;
        const char *text = time->count == 2 && time->child[0].text ? time->child[0].text : "";
        const int64_t seconds = (int64_t)MIN(strtoull(text, NULL, 10), UINT32_MAX);
        c->skew_ms = MAX(c->skew_ms, seconds * 1000 - asked_ms);
        resp_value_destroy(time);
    }
    return true;
}

bool
move_compare_all(struct move_compare *c)
{
    struct move_follow *f = c->f;
    uint64_t of_target = 0;
    f->notes_keys = true;
    f->has_written_all = false;
    c->is_scanning = true;
    c->allowed = MOVE_VALUES_FIRST;
    const bool ok = note_clocks(c, f->from) && note_clocks(c, f->to) &&
        scan_side(c, f->from, "compare", &c->keys) &&
        scan_side(c, f->to, "look for extra keys", &of_target) && end_pass(c);
    c->is_scanning = false;
    return ok;
}

/* Copies the lost keys again. That is safe only in the pause: otherwise the stream could still bring
 * a write that the copied value has already. */
static bool
repair(struct move_compare *c)
{
    struct move_follow *f = c->f;
    if (c->deadline_ms == 0 || key_set_count(&c->lost) == 0)
        return true;
    if (!move_compare_catch_up(c))
        return false;
    f->pause_ends_ms = c->deadline_ms;
    c->repaired += key_set_count(&c->lost);
    for (struct set_key *key; (key = key_set_take(&c->lost)); free(key)) {
        key_set_add(&c->copied, key->db, key->name);
        key_set_add(&f->unread, key->db, key->name);
        key_set_add(&f->written, key->db, key->name);
    }
    key_set_clear(&c->lost);
    return move_compare_catch_up(c);
}

bool
move_compare_written(struct move_compare *c)
{
    struct set_key *keys[MOVE_VALUES_MAX];
    if (!repair(c))
        return false;
    struct key_set written = key_set_detach(&c->f->written);
    bool ok = true;
    while (ok && key_set_count(&written) > 0) {
        size_t count = 0;
        while (count < c->allowed && (keys[count] = key_set_take(&written)))
            count++;
        ok = compare_keys(c, (const struct set_key *const *)keys, count) && keep_following(c);
        while (count > 0)
            free(keys[--count]);
    }
    key_set_clear(&written);
    return ok && end_pass(c);
}

size_t
move_compare_left(const struct move_compare *c)
{
    return key_set_count(&c->f->written) + (c->deadline_ms != 0 ? key_set_count(&c->lost) : 0);
}

void
move_compare_end(struct move_compare *c)
{
    c->f->notes_keys = false;
    c->f->pause_ends_ms = 0;
    key_set_clear(&c->copied);
    key_set_clear(&c->f->written);
    key_set_clear(&c->differing);
    key_set_clear(&c->lost);
    move_payload_free(&c->payload);
    rdb_value_free(&c->reader);
}
