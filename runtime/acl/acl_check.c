/* acl_check.c - checks commands, databases, keys and channels against each selector (see
 * acl_check.h).
 *
 * It checks the keys that COMMAND GETKEYS reports, as Redis does, and also those that the command
 * will really use. If an odd request makes these differ, it must not reach an unchecked key.
 */
#include "runtime/acl/acl_check.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/glob.h"
#include "runtime/acl/acl_rows.h"
#include "runtime/call/command_keys.h"
#include "runtime/call/command_table.h"

#define KEYS_AT_ONCE 16

/* A request with its keys, which are looked up once for all selectors. */
struct request {
    const struct command_request *whole;
    const struct command_row *row;
    int argc;
    const struct resp_arg *argv;
    struct command_key some[KEYS_AT_ONCE], *keys;
    int n; /* -1: not looked up yet; -2: no memory for them */
};

/* ---- the command ----------------------------------------------------------------------------- */

static bool
allows_command(const struct acl_selector *s, const struct request *r)
{
    if ((s->flags & ACL_ALL_COMMANDS) || (r->row->flags & CMD_NO_AUTH))
        return true;
    const struct resp_arg first = r->argc > 1 ? r->argv[1] : (struct resp_arg){0};
    return acl_selector_allows(s, acl_rows_number(r->row), first.data, first.len);
}

/* ---- databases ------------------------------------------------------------------------------- */

/* How many of the selector's databases have a lower number. */
static unsigned
databases_below(const struct acl_selector *s, unsigned db)
{
    unsigned low = 0, high = s->databases.n;
    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        if (s->databases.at[middle]->what < db)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool
allows_database(const struct acl_selector *s, unsigned db)
{
    unsigned i = databases_below(s, db);
    return i < s->databases.n && s->databases.at[i]->what == db;
}

/* PING, INFO, PUBLISH and their like do not, so a client can log in before it selects. */
static bool
uses_own_database(const struct command_row *row)
{
    if (row->databases == DATABASE_ARGS_SELECTS || row->databases == DATABASE_ARGS_SWAPS)
        return false;
    return (command_acl(row) & (ACL_KEYSPACE | ACL_READ | ACL_WRITE)) ||
        (row->keys && !(row->flags & CMD_NOT_KEYS));
}

static bool
allows_databases(const struct acl_selector *s, const struct command_request *q, int *arg)
{
    unsigned db;
    if (s->flags & ACL_ALL_DATABASES)
        return true;
    if (q->row->databases == DATABASE_ARGS_EVERY)
        return databases_below(s, q->databases) == q->databases;
    for (int at = 0; (at = command_databases_next(q, at, &db)) != 0;)
        if (!allows_database(s, db)) {
            *arg = at;
            return false;
        }
    return !uses_own_database(q->row) || allows_database(s, q->db);
}

/* ---- keys ------------------------------------------------------------------------------------ */

static int
find_keys(const struct request *r, struct command_key *to, int cap)
{
    int n = command_keys_find(r->row, r->argc, r->argv, to, cap);
    if (!r->row->find_keys)
        return n;
    int rest = n < cap ? cap - n : 0;
    return n + r->row->find_keys(r->argc, r->argv, rest ? to + n : NULL, rest);
}

static void
look_up_keys(struct request *r)
{
    r->keys = r->some;
    r->n = r->row->keys || r->row->find_keys ? find_keys(r, r->some, KEYS_AT_ONCE) : 0;
    if (r->n <= KEYS_AT_ONCE)
        return;
    r->keys = malloc((size_t)r->n * sizeof *r->keys);
    r->n = r->keys ? find_keys(r, r->keys, r->n) : -2;
}

static void
forget_keys(struct request *r)
{
    if (r->n > KEYS_AT_ONCE)
        free(r->keys);
}

static uint32_t
rights_for(uint32_t flags)
{
    return (flags & KEY_ACCESS ? ACL_KEY_READ : 0) |
        (flags & (KEY_INSERT | KEY_DELETE | KEY_UPDATE) ? ACL_KEY_WRITE : 0);
}

static bool
allows_key(const struct acl_selector *s, const struct resp_arg *key, uint32_t rights)
{
    for (unsigned i = 0; i < s->keys.n; i++) {
        const struct acl_item *p = s->keys.at[i];
        if ((p->what & rights) == rights && glob_match(p->text, p->len, key->data, key->len))
            return true;
    }
    return false;
}

static bool
allows_keys(const struct acl_selector *s, struct request *r, int *arg)
{
    if (s->flags & ACL_ALL_KEYS)
        return true;
    if (r->n == -1)
        look_up_keys(r);
    if (r->n < 0)
        return false;
    for (int i = 0; i < r->n; i++)
        if (!allows_key(s, &r->argv[r->keys[i].arg], rights_for(r->keys[i].flags))) {
            *arg = r->keys[i].arg;
            return false;
        }
    return true;
}

/* ---- channels -------------------------------------------------------------------------------- */

/* A pattern must equal one of the user's, because the channels that it will match are unknown. */
static bool
allows_channel(const struct acl_selector *s, const char *name, size_t len, bool pattern)
{
    if (s->flags & ACL_ALL_CHANNELS)
        return true;
    if (pattern)
        return acl_items_find(&s->channels, name, len) >= 0;
    for (unsigned i = 0; i < s->channels.n; i++)
        if (glob_match(s->channels.at[i]->text, s->channels.at[i]->len, name, len))
            return true;
    return false;
}

static bool
allows_channels(const struct acl_selector *s, const struct request *r, int *arg)
{
    enum command_channels which = r->row->channels;
    if ((s->flags & ACL_ALL_CHANNELS) || which == CHANNEL_ARGS_NONE)
        return true;
    for (int i = 1; i < (which == CHANNEL_ARGS_FIRST ? 2 : r->argc); i++)
        if (!allows_channel(s, r->argv[i].data, r->argv[i].len, which == CHANNEL_ARGS_PATTERNS)) {
            *arg = i;
            return false;
        }
    return true;
}

/* ---- whole requests ---- */

static enum acl_denied
check_selector(const struct acl_selector *s, struct request *r, int *arg)
{
    if (!allows_databases(s, r->whole, arg))
        return ACL_DENIED_DATABASE;
    return !allows_command(s, r)      ? ACL_DENIED_COMMAND
        : !allows_keys(s, r, arg)     ? ACL_DENIED_KEY
        : !allows_channels(s, r, arg) ? ACL_DENIED_CHANNEL
                                      : ACL_ALLOWED;
}

enum acl_denied
acl_check(const struct acl_user *u, const struct command_request *q, int *arg)
{
    struct request r = {.whole = q, .row = q->row, .argc = q->argc, .argv = q->argv, .n = -1};
    enum acl_denied worst = ACL_DENIED_DATABASE;
    *arg = 0;
    for (unsigned i = 0; i < u->selectors && worst; i++) {
        int at = 0;
        enum acl_denied denied = check_selector(&u->selector[i], &r, &at);
        if (!denied || denied > worst || (denied == worst && at > *arg)) {
            worst = denied;
            *arg = at;
        }
    }
    forget_keys(&r);
    return worst;
}

static bool
allows_found_keys(const struct acl_selector *s, const struct acl_keys *keys)
{
    if (s->flags & ACL_ALL_KEYS)
        return true;
    if (!keys->is_prefix)
        return allows_key(
            s, &(struct resp_arg){.data = keys->name, .len = keys->len}, keys->rights);
    for (unsigned i = 0; i < s->keys.n; i++) {
        const struct acl_item *p = s->keys.at[i];
        if ((p->what & keys->rights) == keys->rights &&
            glob_covers_prefix(p->text, p->len, keys->name, keys->len))
            return true;
    }
    return false;
}

static bool
allows_some_read(const struct acl_selector *s, unsigned db)
{
    if (!(s->flags & ACL_ALL_DATABASES) && !allows_database(s, db))
        return false;
    for (unsigned i = 0; i < s->firsts.n; i++)
        if (acl_commands_at(s->firsts.at[i]->what)->categories & ACL_READ)
            return true;
    return acl_rows_has_reader(&s->commands);
}

bool
acl_check_keys(
    const struct acl_user *u, const struct command_request *q, const struct acl_keys *keys)
{
    struct request r = {.whole = q, .row = q->row, .argc = q->argc, .argv = q->argv, .n = -1};
    bool ok = false;
    int arg;
    for (const struct acl_selector *s = u->selector; s < u->selector + u->selectors && !ok; s++)
        ok = allows_found_keys(s, keys) &&
            (q->row ? check_selector(s, &r, &arg) == ACL_ALLOWED : allows_some_read(s, q->db));
    forget_keys(&r);
    return ok;
}

bool
acl_check_channel(const struct acl_user *u, const char *name, size_t len, bool pattern)
{
    for (unsigned i = 0; i < u->selectors; i++)
        if (allows_channel(&u->selector[i], name, len, pattern))
            return true;
    return false;
}
