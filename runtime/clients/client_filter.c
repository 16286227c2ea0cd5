/* client_filter.c - parses and tests the conditions of a client filter (see client_filter.h).
 *
 * Each word has one row, which reads its value and tests a client. If a word occurs twice, the last
 * one counts; but ids add up, as in Valkey.
 */
#include "runtime/clients/client_filter.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "runtime/acl/acl_users.h"
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/host_port.h"
#include "runtime/clients/cmd_client.h"

struct client_word {
    const char *name;
    bool may_not; /* there is NOT-name, too */
    /* Reads the value at argument i. Returns how many arguments it took; 0: an error was
     * replied. */
    int (*read)(struct cmd *c, int i, struct client_condition *k);
    bool (*fits)(const struct client_condition *k, const struct client_sh *v, int64_t now_ms);
};

/* ---- texts ----------------------------------------------------------------------------------- */

static int
read_text(struct cmd *c, int i, struct client_condition *k)
{
    k->value = &c->argv[i];
    return 1;
}

static bool
is_text(const struct resp_arg *value, const char *text, size_t len)
{
    return value->len == len && memcmp(value->data, text, len) == 0;
}

static bool
fits_addr(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    (void)now_ms;
    return is_text(k->value, v->peer, strlen(v->peer));
}

static bool
fits_laddr(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    (void)now_ms;
    return is_text(k->value, v->local, strlen(v->local));
}

/* Compares the address without its port, and for IPv6 without brackets. */
static bool
fits_ip(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    const struct host_port peer = host_port_split(v->peer);
    (void)now_ms;
    return is_text(k->value, peer.host, peer.host_len);
}

/* Records have `room` bytes for a name, so only the beginning of a long one. */
static bool
is_name(const struct resp_arg *value, const char *name, size_t room)
{
    size_t n = strlen(name);
    return is_text(value, name, n) ||
        (n == room - 1 && value->len > n && memcmp(value->data, name, n) == 0);
}

static bool
fits_name(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    (void)now_ms;
    return is_name(k->value, v->name, sizeof v->name);
}

static int
read_user(struct cmd *c, int i, struct client_condition *k)
{
    struct acl_user *user = acl_users_take(c->engine, cmd_arg(c, i), cmd_arg_len(c, i));
    bool known = user != NULL;
    acl_users_drop(c->engine, user);
    if (!known)
        cmd_error(c, "ERR No such user '%.*s'", (int)cmd_arg_len(c, i), cmd_arg(c, i));
    return known ? read_text(c, i, k) : 0;
}

static bool
fits_user(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    (void)now_ms;
    return is_name(k->value, v->user, sizeof v->user);
}

/* Compares a field " name=value" that parts add to the client's line. The value was cut to fit
 * `room`. */
static bool
matches_extra_field(
    const struct client_condition *k, const struct client_sh *v, const char *name, size_t room)
{
    const char *at = strstr(v->more, name);
    const struct resp_arg cut = {
        .data = k->value->data, .len = k->value->len < room ? k->value->len : room - 1};
    return at && is_text(&cut, at + strlen(name), strcspn(at + strlen(name), " "));
}

static bool
fits_lib_name(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    (void)now_ms;
    return matches_extra_field(k, v, " lib-name=", CLIENTS_LIB_NAME_MAX);
}

static bool
fits_lib_ver(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    (void)now_ms;
    return matches_extra_field(k, v, " lib-ver=", CLIENTS_LIB_VER_MAX);
}

/* ---- letters --------------------------------------------------------------------------------- */

static int
read_letters(struct cmd *c, int i, struct client_condition *k, const char *known, const char *what)
{
    size_t n = cmd_arg_len(c, i);
    for (size_t at = 0; at < n || n == 0; at++) {
        if (n > 0 && cmd_arg(c, i)[at] != '\0' && strchr(known, cmd_arg(c, i)[at]))
            continue;
        cmd_error(
            c, "ERR Unknown %s found in the provided filter: %.*s", what, (int)n, cmd_arg(c, i));
        return 0;
    }
    return read_text(c, i, k);
}

static bool
has_letters(const struct resp_arg *value, const char *text, size_t len)
{
    for (size_t i = 0; i < value->len; i++)
        if (!memchr(text, value->data[i], len))
            return false;
    return true;
}

/* It also accepts flags that only other servers have. */
static int
read_flags(struct cmd *c, int i, struct client_condition *k)
{
    return read_letters(c, i, k, CLIENTS_FLAGS "AEIdiu", "flags");
}

static bool
fits_flags(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    char flags[CLIENTS_FLAGS_MAX];
    (void)now_ms;
    clients_flags(v, flags);
    return has_letters(k->value, flags, strlen(flags));
}

static int
read_capa(struct cmd *c, int i, struct client_condition *k)
{
    return read_letters(c, i, k, "r", "capa");
}

static bool
fits_capa(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    const char *at = strstr(v->more, " capa=");
    (void)now_ms;
    return at && has_letters(k->value, at + 6, strcspn(at + 6, " "));
}

/* ---- kinds ----------------------------------------------------------------------------------- */

enum client_type { TYPE_NORMAL, TYPE_PUBSUB, TYPE_FOLLOWER, TYPE_LEADER };

static int
read_type(struct cmd *c, int i, struct client_condition *k)
{
    static const struct {
        const char *name;
        enum client_type type;
    } types[] = {{"normal", TYPE_NORMAL}, {"pubsub", TYPE_PUBSUB}, {"master", TYPE_LEADER},
        {"primary", TYPE_LEADER}, {"replica", TYPE_FOLLOWER}, {"slave", TYPE_FOLLOWER}};
    for (size_t t = 0; t < sizeof types / sizeof types[0]; t++) {
        if (cmd_arg_is(c, i, types[t].name)) {
            k->number = types[t].type;
            return 1;
        }
    }
    cmd_error(c, "ERR Unknown client type '%.*s'", (int)cmd_arg_len(c, i), cmd_arg(c, i));
    return 0;
}

static bool
fits_type(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    enum client_type own = TYPE_NORMAL;
    (void)now_ms;
    if (v->flags & SESSION_PRIMARY)
        own = TYPE_LEADER;
    else if (v->flags & SESSION_REPLICA)
        own = TYPE_FOLLOWER;
    else if (v->listens[0] | v->listens[1] | v->listens[2])
        own = TYPE_PUBSUB;
    return (int64_t)own == k->number;
}

/* ---- numbers --------------------------------------------------------------------------------- */

static int
by_number(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static bool is_word(const struct cmd *c, int i);

/* Reads all numbers from here on, at least one. CLIENT LIST accepts any number. */
static int
read_ids(struct cmd *c, int i, struct client_condition *k)
{
    bool kills = c->row->run == cmd_client_kill;
    int first = i;
    int64_t id;
    for (; i < c->argc && decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), &id); i++) {
        if (kills && id <= 0)
            break;
        buf_append(&k->ids, &id, sizeof id);
    }
    bool ends = i > first &&
        (i == c->argc || is_word(c, i) ||
            (kills && !decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), &id)));
    if (!ends) {
        cmd_error(c, kills ? "ERR client-id should be greater than 0" : "ERR Invalid client ID");
        return 0;
    }
    if (buf_failed(&k->ids)) {
        cmd_error(c, "ERR out of process memory for the ids");
        return 0;
    }
    return i - first;
}

static void
sort_ids(struct client_condition *k)
{
    size_t n = buf_pending(&k->ids) / sizeof(uint64_t);
    if (n > 1)
        qsort(buf_head(&k->ids), n, sizeof(uint64_t), by_number);
}

static bool
fits_id(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    uint64_t id = atomic_load_explicit(&v->id, memory_order_relaxed);
    (void)now_ms;
    return bsearch(&id, buf_head(&k->ids), buf_pending(&k->ids) / sizeof id, sizeof id, by_number);
}

static int
read_db(struct cmd *c, int i, struct client_condition *k)
{
    int64_t last = c->engine->region->databases - 1;
    if (!decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), &k->number)) {
        cmd_error(c, "ERR DB is not an integer or out of range");
        return 0;
    }
    if (k->number >= 0 && k->number <= last)
        return 1;
    cmd_error(c, "ERR DB number should be between 0 and %d", (int)last);
    return 0;
}

static bool
fits_db(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    (void)now_ms;
    return v->db == k->number;
}

static int
read_seconds(struct cmd *c, int i, struct client_condition *k, const char *what)
{
    if (!cmd_arg_int(c, i, &k->number))
        return 0;
    if (k->number <= 0) {
        cmd_error(c, "ERR %s should be greater than 0", what);
        return 0;
    }
    if (k->number > INT32_MAX)
        k->number = INT32_MAX;
    return 1;
}

static int
read_max_age(struct cmd *c, int i, struct client_condition *k)
{
    return read_seconds(c, i, k, "maxage");
}

static bool
fits_max_age(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    return now_ms - v->created_ms > k->number * 1000;
}

static int
read_idle(struct cmd *c, int i, struct client_condition *k)
{
    return read_seconds(c, i, k, "idle");
}

static bool
fits_idle(const struct client_condition *k, const struct client_sh *v, int64_t now_ms)
{
    return now_ms - v->active_ms >= k->number * 1000;
}

/* ---- all words ------------------------------------------------------------------------------- */

static const struct client_word words[] = {{"id", true, read_ids, fits_id},
    {"type", true, read_type, fits_type}, {"user", true, read_user, fits_user},
    {"addr", true, read_text, fits_addr}, {"laddr", true, read_text, fits_laddr},
    {"ip", true, read_text, fits_ip}, {"name", true, read_text, fits_name},
    {"flags", true, read_flags, fits_flags}, {"lib-name", true, read_text, fits_lib_name},
    {"lib-ver", true, read_text, fits_lib_ver}, {"db", true, read_db, fits_db},
    {"capa", true, read_capa, fits_capa}, {"maxage", false, read_max_age, fits_max_age},
    {"idle", false, read_idle, fits_idle}};
_Static_assert(2 * sizeof words / sizeof words[0] <= CLIENT_CONDITIONS_MAX, "room for each");

static const struct client_word *
find_word(const struct cmd *c, int i, bool *negated)
{
    const char *text = cmd_arg(c, i);
    size_t n = cmd_arg_len(c, i);
    *negated = n > 4 && strncasecmp(text, "not-", 4) == 0;
    text += *negated ? 4 : 0;
    n -= *negated ? 4 : 0;
    for (size_t w = 0; w < sizeof words / sizeof words[0]; w++)
        if (strlen(words[w].name) == n && strncasecmp(words[w].name, text, n) == 0)
            return *negated && !words[w].may_not ? NULL : &words[w];
    return NULL;
}

static bool
is_word(const struct cmd *c, int i)
{
    bool negated;
    return find_word(c, i, &negated) || cmd_arg_is(c, i, "skipme");
}

/* Returns the condition with this word, or an empty one if the word is new. */
static struct client_condition *
make_condition(struct client_filter *f, const struct client_word *word, bool negated)
{
    unsigned i = 0;
    while (i < f->n && (f->condition[i].word != word || f->condition[i].negated != negated))
        i++;
    if (i < f->n)
        return &f->condition[i];
    f->n++;
    f->condition[i] = (struct client_condition){.word = word, .negated = negated};
    buf_init(&f->condition[i].ids);
    return &f->condition[i];
}

bool
client_filter_read(struct cmd *c, int first, struct client_filter *f)
{
    bool negated;
    f->me = c->session->id;
    f->now_ms = clock_wall_ms();
    for (int i = first, n; i < c->argc; i += 1 + n) {
        const struct client_word *word = i + 1 < c->argc ? find_word(c, i, &negated) : NULL;
        bool me = !word && i + 1 < c->argc && cmd_arg_is(c, i, "skipme");
        n = 1;
        if (word) {
            n = word->read(c, i + 1, make_condition(f, word, negated));
            if (n == 0)
                return false;
        } else if (me && (cmd_arg_is(c, i + 1, "yes") || cmd_arg_is(c, i + 1, "no"))) {
            f->skip_me = cmd_arg_is(c, i + 1, "yes");
        } else {
            cmd_error_syntax(c);
            return false;
        }
    }
    for (unsigned i = 0; i < f->n; i++)
        sort_ids(&f->condition[i]);
    return true;
}

void
client_filter_free(struct client_filter *f)
{
    for (unsigned i = 0; i < f->n; i++)
        buf_destroy(&f->condition[i].ids);
}

bool
client_filter_fits(const struct client_filter *f, const struct client_view *v)
{
    if (f->skip_me && atomic_load_explicit(&v->copy.id, memory_order_relaxed) == f->me)
        return false;
    for (unsigned i = 0; i < f->n; i++) {
        const struct client_condition *k = &f->condition[i];
        if (k->word->fits(k, &v->copy, f->now_ms) == k->negated)
            return false;
    }
    return true;
}
