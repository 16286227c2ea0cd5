/* import_expiries.c - see import_expiries.h. */
#include "cli/transfer/import_expiries.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"

#define TRIES 2 /* the target's `timeout` may have closed the idle connection */

static bool
is(const struct item *command, const char *name)
{
    return item_word_is(command->argv, name);
}

static bool
is_past(const struct resp_arg *word)
{
    int64_t ms;
    return decimal_read(word->data, word->len, &ms) && ms <= clock_wall_ms();
}

static bool
times_fields(const struct item *c)
{
    return is(c, "HPEXPIREAT") || is(c, "SPEXPIREAT") || is(c, "HSETEX");
}

/* Does the command give its keys, or their fields, a time that has passed? Logs have points in
 * time only. */
static bool
gives_past_time(const struct item *c)
{
    if (c->argc < 3)
        return false;
    if (is(c, "PEXPIREAT") || is(c, "HPEXPIREAT") || is(c, "SPEXPIREAT"))
        return is_past(&c->argv[2]);
    if (is(c, "RESTORE"))
        return !item_word_is(&c->argv[2], "0") && is_past(&c->argv[2]);
    const bool has_option = is(c, "SET") || is(c, "HSETEX") || is(c, "MSETEX");
    for (int i = 2; has_option && i + 1 < c->argc; i++)
        if (item_word_is(&c->argv[i], "PXAT") && is_past(&c->argv[i + 1]))
            return true;
    return false;
}

/* Does the command have the same result whatever its first key holds? */
static bool
discards_key(const struct item *c)
{
    bool replaces = is(c, "SET");
    for (int i = 3; i < c->argc && replaces; i++)
        replaces = item_word_is(&c->argv[i], "PXAT") ? ++i < c->argc
                                                     : item_word_is(&c->argv[i], "NX");
    return replaces || is(c, "DEL") || is(c, "UNLINK");
}

/* Is one of the command's words from `first` to before `end`, `step` apart, in the set? */
static bool
names_any(
    const struct key_set *set, uint64_t db, const struct item *c, int first, int end, int step)
{
    bool names = set->has_failed;
    for (int i = first; i < end && !names && key_set_count(set) > 0; i += step)
        names = key_set_has(set, db, c->argv[i]);
    return names;
}

/* Where the command has its fields or members. */
struct fields {
    uint64_t db; /* for import_expiries.fields */
    int first, step;
};

static struct fields
fields_of(const struct item *c)
{
    struct fields f = {.db = XXH3_64bits_withSeed(c->argv[1].data, c->argv[1].len, c->db),
        .first = 2,
        .step = is(c, "HSET") || is(c, "HSETEX") ? 2 : 1};
    if (!times_fields(c))
        return f;
    while (f.first < c->argc && !item_word_is(&c->argv[f.first], "FIELDS") &&
        !item_word_is(&c->argv[f.first], "MEMBERS"))
        f.first++;
    f.first += 2; /* their number follows that word */
    return f;
}

struct search {
    const struct import_expiries *x;
    uint64_t db;
    bool has_found;
};

static void
look_up_key(void *arg, struct resp_arg key)
{
    struct search *s = arg;
    s->has_found |= key_set_has(&s->x->keys, s->db, key) || key_set_has(&s->x->owners, s->db, key);
}

/* A word that names an expired key may be a value, as in an index, so the server tells the keys. */
static bool
has_expired_key(struct import_expiries *x, const struct item *c)
{
    struct search s = {
        .x = x, .db = c->db, .has_found = x->keys.has_failed || x->owners.has_failed};
    if (!names_any(&x->keys, c->db, c, 1, c->argc, 1) &&
        !names_any(&x->owners, c->db, c, 1, c->argc, 1))
        return false;
    for (int tries = 0; tries < TRIES && !x->cannot_ask; tries++) {
        if (command_filter_each_key(&x->commands, &x->address, c, look_up_key, &s))
            return s.has_found;
        command_filter_close(&x->commands);
        x->commands = (struct command_filter){0};
    }
    x->cannot_ask = true;
    look_up_key(&s, c->argv[1]);
    return s.has_found;
}

/* An export writes a hash or set in turns of HSET or SADD and of expiries, so the commands that
 * touch only their own fields are judged by those. */
static bool
uses_expired(struct import_expiries *x, const struct item *c)
{
    if (is(c, "HDEL") || is(c, "SREM"))
        return false;
    if (is(c, "HSET") || is(c, "PEXPIREAT"))
        return names_any(&x->keys, c->db, c, 1, 2, 1);
    if (times_fields(c) || is(c, "SADD")) {
        const struct fields f = fields_of(c);
        return names_any(&x->keys, c->db, c, 1, 2, 1) ||
            names_any(&x->fields, f.db, c, f.first, c->argc, f.step);
    }
    return has_expired_key(x, c);
}

static void
forget_fields(struct import_expiries *x, const struct item *c)
{
    const struct fields f = fields_of(c);
    for (int i = f.first; i < c->argc && key_set_count(&x->fields) > 0; i += f.step)
        key_set_remove(&x->fields, f.db, c->argv[i]);
}

static void
add_expired(struct import_expiries *x, const struct item *c)
{
    int64_t pairs;
    if (times_fields(c)) {
        const struct fields f = fields_of(c);
        key_set_add(&x->owners, c->db, c->argv[1]);
        for (int i = f.first; i < c->argc; i += f.step)
            key_set_add(&x->fields, f.db, c->argv[i]);
    } else if (is(c, "MSETEX") && decimal_read(c->argv[1].data, c->argv[1].len, &pairs)) {
        for (int i = 2; pairs > 0 && i < c->argc; i += 2, pairs--)
            key_set_add(&x->keys, c->db, c->argv[i]);
    } else {
        key_set_add(&x->keys, c->db, c->argv[1]);
    }
}

void
import_expiries_add_key(struct import_expiries *x, const struct item *key)
{
    key_set_add(&x->keys, key->db, key->key);
}

void
import_expiries_follow(struct import_expiries *x, const struct item *command)
{
    if (command->argc < 2)
        return;
    if (discards_key(command)) {
        key_set_remove(&x->keys, command->db, command->argv[1]);
        key_set_remove(&x->owners, command->db, command->argv[1]);
    } else {
        x->late += uses_expired(x, command);
    }
    if (is(command, "HSET") || is(command, "HDEL") || is(command, "SREM"))
        forget_fields(x, command);
    /* a key that has lost its last field gets no time, and would come back without one */
    if (gives_past_time(command) ||
        (is(command, "PEXPIREAT") && key_set_has(&x->owners, command->db, command->argv[1])))
        add_expired(x, command);
}

void
import_expiries_clear(struct import_expiries *x)
{
    command_filter_close(&x->commands);
    key_set_clear(&x->keys);
    key_set_clear(&x->owners);
    key_set_clear(&x->fields);
}
