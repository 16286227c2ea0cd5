/* cluster_text.c - see cluster_text.h.
 *
 * A line may refer to nodes of later lines, so the text is read twice: first for the nodes, then
 * for their primaries and slots.
 */
#include "replication/cluster/cluster_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/decimal.h"

#define PORT_MAX 65535
#define BUS_PORT_OFFSET 10000 /* the default bus port is the client port plus this */
#define SHOWN_MAX 64          /* bytes of an invalid word that an error quotes */

static const struct {
    const char *name;
    uint16_t flag;
} flags[] = {
    {"myself", CLUSTER_MYSELF},
    {"master", CLUSTER_MASTER},
    {"slave", CLUSTER_REPLICA},
    {"fail?", CLUSTER_PFAIL},
    {"fail", CLUSTER_FAIL},
    {"handshake", CLUSTER_HANDSHAKE},
    {"noaddr", CLUSTER_NOADDR},
    {"nofailover", CLUSTER_NOFAILOVER},
    {"noflags", 0},
};
#define FLAGS (sizeof flags / sizeof flags[0])

/* ---- pieces of a line ------------------------------------------------------------------------ */

struct piece {
    const char *at;
    size_t len;
};

struct reader {
    struct cluster_map_sh *map;
    char *error;
    unsigned line;
    unsigned node;     /* index of the line's node */
    struct piece rest; /* of the line */
};

__attribute__((format(printf, 2, 3))) static bool
fail(const struct reader *r, const char *format, ...)
{
    va_list ap;
    int n = snprintf(r->error, CLUSTER_ERROR_MAX, "line %u: ", r->line);
    va_start(ap, format);
    vsnprintf(r->error + n, CLUSTER_ERROR_MAX - (size_t)n, format, ap);
    va_end(ap);
    return false;
}

static bool
refuse(const struct reader *r, const char *what, struct piece p)
{
    return fail(r, "%s: '%.*s'", what, (int)(p.len < SHOWN_MAX ? p.len : SHOWN_MAX), p.at);
}

static bool
is(struct piece p, const char *word)
{
    return strlen(word) == p.len && memcmp(p.at, word, p.len) == 0;
}

/* Removes and returns the front of `from`, up to the next `end` or else all of it. */
static struct piece
cut(struct piece *from, char end)
{
    const char *found = from->len ? memchr(from->at, end, from->len) : NULL;
    struct piece p = {from->at, found ? (size_t)(found - from->at) : from->len};
    size_t gone = p.len + (found != NULL);
    from->at += gone;
    from->len -= gone;
    return p;
}

/* The line's next word; false: there is none. */
static bool
next_word(struct reader *r, struct piece *word)
{
    do
        *word = cut(&r->rest, ' ');
    while (word->len == 0 && r->rest.len > 0);
    return word->len > 0;
}

static bool
need_word(struct reader *r, struct piece *word, const char *what)
{
    return next_word(r, word) || fail(r, "%s is missing", what);
}

static bool
read_number(struct piece p, int64_t max, int64_t *n)
{
    return decimal_read(p.at, p.len, n) && *n >= 0 && *n <= max;
}

static bool
need_number(struct reader *r, int64_t *n, const char *what)
{
    struct piece p;
    return need_word(r, &p, what) &&
        (read_number(p, INT64_MAX, n) ||
            fail(r, "%s must be a non-negative integer, not '%.*s'", what,
                (int)(p.len < SHOWN_MAX ? p.len : SHOWN_MAX), p.at));
}

static bool
is_id(struct piece p)
{
    size_t digits = 0;
    while (digits < p.len && strchr("0123456789abcdef", p.at[digits]) && p.at[digits])
        digits++;
    return p.len == CLUSTER_ID && digits == p.len;
}

static bool
copy_id(const struct reader *r, char to[CLUSTER_ID + 1], struct piece p)
{
    if (!is_id(p))
        return refuse(r, "a node ID must have 40 hexadecimal digits", p);
    memcpy(to, p.at, CLUSTER_ID);
    return true;
}

/* Accepts only printable characters without blanks, because replies contain the name. */
static bool
copy_name(const struct reader *r, char *to, size_t room, struct piece p)
{
    size_t good = 0;
    while (good < p.len && p.at[good] > ' ' && p.at[good] <= '~')
        good++;
    if (good < p.len || p.len >= room)
        return refuse(r, "invalid address or host name", p);
    memcpy(to, p.at, p.len);
    return true;
}

static bool
copy_port(const struct reader *r, uint16_t *to, struct piece p)
{
    int64_t n;
    if (!read_number(p, PORT_MAX, &n))
        return refuse(r, "a port must be a number up to 65535", p);
    *to = (uint16_t)n;
    return true;
}

/* ---- first pass: the nodes ------------------------------------------------------------------- */

/* IP:PORT@BUS; an IP may have colons, too. */
static bool
read_endpoint(const struct reader *r, struct cluster_node_sh *n, struct piece p)
{
    size_t colon = p.len;
    while (colon > 0 && p.at[colon - 1] != ':')
        colon--;
    if (colon == 0)
        return refuse(r, "an address must have the form ip:port@bus-port", p);
    struct piece ip = {p.at, colon - 1}, bus = {p.at + colon, p.len - colon}, port = cut(&bus, '@');
    if (!copy_name(r, n->ip, sizeof n->ip, ip) || !copy_port(r, &n->port, port))
        return false;
    if (bus.len > 0)
        return copy_port(r, &n->bus_port, bus);
    n->bus_port = n->port > PORT_MAX - BUS_PORT_OFFSET ? 0 : (uint16_t)(n->port + BUS_PORT_OFFSET);
    return true;
}

/* Reads an auxiliary field. It skips unknown ones, which a later version may write. */
static bool
read_aux_field(const struct reader *r, struct cluster_node_sh *n, struct piece value)
{
    struct piece name = cut(&value, '=');
    if (is(name, "tls-port"))
        return copy_port(r, &n->tls_port, value);
    n->copies |= is(name, "copies") && is(value, "yes");
    n->has_successor |= is(name, "heir") && is(value, "yes");
    n->lacks_catalog |= is(name, "catalog") && is(value, "no");
    return !is(name, "shard-id") || copy_id(r, n->shard, value);
}

static bool
read_address(const struct reader *r, struct cluster_node_sh *n, struct piece p)
{
    if (!read_endpoint(r, n, cut(&p, ',')))
        return false;
    for (bool first = true; p.len > 0; first = false) {
        struct piece fact = cut(&p, ',');
        bool host = first && !memchr(fact.at, '=', fact.len);
        if (!(host ? copy_name(r, n->host, sizeof n->host, fact) : read_aux_field(r, n, fact)))
            return false;
    }
    return true;
}

static bool
read_flags(struct reader *r, struct cluster_node_sh *n, struct piece p)
{
    while (p.len > 0) {
        struct piece name = cut(&p, ',');
        size_t i = 0;
        while (i < FLAGS && !is(name, flags[i].name))
            i++;
        if (i == FLAGS)
            return refuse(r, "unknown flag", name);
        n->flags |= flags[i].flag;
    }
    if ((n->flags & CLUSTER_MASTER) && (n->flags & CLUSTER_REPLICA))
        return fail(r, "the node is flagged both master and slave");
    if (!(n->flags & CLUSTER_MYSELF))
        return true;
    if (r->map->myself != CLUSTER_NOBODY)
        return fail(r, "a second node is 'myself'");
    r->map->myself = (uint16_t)r->node;
    return true;
}

static bool
read_vars(struct reader *r)
{
    struct piece name;
    int64_t n;
    while (next_word(r, &name)) {
        if (!need_number(r, &n, "an epoch"))
            return false;
        if (is(name, "currentEpoch") && (uint64_t)n > r->map->epoch)
            r->map->epoch = (uint64_t)n;
    }
    return true;
}

static bool
read_node(struct reader *r, struct piece id)
{
    struct piece word;
    int64_t epoch;
    if (r->node == CLUSTER_NODES_MAX)
        return fail(r, "there are more than %u nodes", CLUSTER_NODES_MAX);
    struct cluster_node_sh *n = &r->map->node[r->node];
    memset(n, 0, sizeof *n);
    n->master = CLUSTER_NOBODY;
    if (!copy_id(r, n->id, id))
        return false;
    if (cluster_map_find(r->map, n->id, CLUSTER_ID) != CLUSTER_NOBODY)
        return refuse(r, "duplicate node", id);
    if (!need_word(r, &word, "the address") || !read_address(r, n, word) ||
        !need_word(r, &word, "the flags") || !read_flags(r, n, word) ||
        !need_word(r, &word, "the master") || !need_number(r, &n->ping_ms, "the last ping") ||
        !need_number(r, &n->pong_ms, "the last pong") || !need_number(r, &epoch, "the epoch") ||
        !need_word(r, &word, "the link's state"))
        return false;
    n->epoch = (uint64_t)epoch;
    n->connected = is(word, "connected");
    r->map->epoch = n->epoch > r->map->epoch ? n->epoch : r->map->epoch;
    r->map->nodes++;
    return n->connected || is(word, "disconnected") || refuse(r, "invalid link state", word);
}

/* ---- second pass: primaries and slots -------------------------------------------------------- */

static bool
find_node(const struct reader *r, struct piece id, uint16_t *node)
{
    *node = (uint16_t)cluster_map_find(r->map, id.at, id.len);
    return *node != CLUSTER_NOBODY || refuse(r, "there is no node with this id", id);
}

static bool
read_slot(const struct reader *r, struct piece p, unsigned *slot)
{
    int64_t n;
    if (!read_number(p, CLUSTER_SLOTS - 1, &n))
        return refuse(r, "a slot must be a number up to 16383", p);
    *slot = (unsigned)n;
    return true;
}

/* Reads [SLOT->-ID] or [SLOT-<-ID], which come after the node's own slots. */
static bool
read_move(struct reader *r, struct piece p)
{
    struct piece all = p;
    unsigned slot = 0;
    p.at++;
    p.len--;
    struct piece number = cut(&p, '-');
    if (r->node != r->map->myself)
        return refuse(r, "only the 'myself' node may list migrating or importing slots", all);
    if (p.len < 3 || (p.at[0] != '>' && p.at[0] != '<') || p.at[1] != '-' || p.at[p.len - 1] != ']')
        return refuse(r, "a migrating slot must have the form [slot->-id] or [slot-<-id]", all);
    struct piece id = {p.at + 2, p.len - 3};
    if (!read_slot(r, number, &slot))
        return false;
    if ((p.at[0] == '>') != (r->map->owner[slot] == r->node))
        return refuse(r, "a slot must migrate from its owner to a different node", all);
    return find_node(r, id, &r->map->other[slot]);
}

/* Reads the fields migrating=SLOT:ID in a replica's own address. */
static bool
read_primary_moves(const struct reader *r, struct piece address)
{
    while (address.len > 0) {
        struct piece value = cut(&address, ',');
        unsigned slot = 0;
        if (!is(cut(&value, '='), "migrating") || value.len == 0) /* a host may have that name */
            continue;
        if (!read_slot(r, cut(&value, ':'), &slot) || !find_node(r, value, &r->map->other[slot]))
            return false;
    }
    return true;
}

static bool
read_range(struct reader *r, struct piece p)
{
    unsigned from = 0, to = 0;
    bool one = !memchr(p.at, '-', p.len);
    struct piece first = cut(&p, '-');
    if (!read_slot(r, first, &from) || !read_slot(r, one ? first : p, &to))
        return false;
    if (from > to)
        return fail(r, "invalid slot range from %u to %u", from, to);
    for (unsigned slot = from; slot <= to; slot++) {
        if (r->map->owner[slot] != CLUSTER_NOBODY)
            return fail(r, "the slot %u has two owners", slot);
        r->map->owner[slot] = (uint16_t)r->node;
    }
    return true;
}

static bool
read_relations(struct reader *r, struct piece id)
{
    struct cluster_node_sh *n = &r->map->node[r->node];
    struct piece master = id, address, word;
    next_word(r, &address);
    for (int i = 0; i < 2; i++) /* flags, primary */
        next_word(r, &master);
    if (!is(master, "-") && !find_node(r, master, &n->master))
        return false;
    if (n->master == r->node)
        return fail(r, "the node is a replica of itself");
    if (r->node == r->map->myself && n->master != CLUSTER_NOBODY && !read_primary_moves(r, address))
        return false;
    for (int i = 0; i < 4; i++) /* ping, pong, epoch, link */
        next_word(r, &word);
    while (next_word(r, &word))
        if (!(word.at[0] == '[' ? read_move(r, word) : read_range(r, word)))
            return false;
    return true;
}

/* ---- the whole text -------------------------------------------------------------------------- */

typedef bool node_fn(struct reader *r, struct piece id);

static bool
each_line(struct reader *r, struct piece text, node_fn *fn)
{
    struct piece word;
    r->line = r->node = 0;
    while (text.len > 0) {
        r->line++;
        r->rest = cut(&text, '\n');
        if (r->rest.len > 0 && r->rest.at[r->rest.len - 1] == '\r')
            r->rest.len--;
        if (!next_word(r, &word))
            continue;
        bool vars = is(word, "vars");
        if (!(vars ? read_vars(r) : fn(r, word)))
            return false;
        r->node += !vars;
    }
    return true;
}

bool
cluster_text_read(
    struct cluster_map_sh *m, const char *text, size_t len, char error[CLUSTER_ERROR_MAX])
{
    struct reader r = {.map = m, .error = error};
    const struct piece all = {text, len};
    memset(m, 0, cluster_map_bytes(0));
    memset(m->owner, 0xFF, sizeof m->owner); /* CLUSTER_NOBODY */
    memset(m->other, 0xFF, sizeof m->other);
    m->myself = CLUSTER_NOBODY;
    m->text_crc = crc64(0, text, len);
    m->text_bytes = len;
    if (!each_line(&r, all, read_node))
        return false;
    if (m->myself == CLUSTER_NOBODY)
        return fail(&r, "no node is 'myself'");
    if (!each_line(&r, all, read_relations))
        return false;
    cluster_map_derive(m);
    return true;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void
put_flags(const struct cluster_node_sh *n, struct buf *text)
{
    const char *before = "";
    for (size_t i = 0; i < FLAGS; i++)
        if (n->flags & flags[i].flag) {
            buf_printf(text, "%s%s", before, flags[i].name);
            before = ",";
        }
    if (!*before)
        buf_append_str(text, "noflags");
}

static void
put_slots(const struct cluster_map_sh *m, unsigned node, struct buf *text)
{
    struct cluster_range range = {.to = m->node[node].first_slot - 1u};
    for (unsigned left = m->node[node].slots; left > 0; left -= range.to - range.from + 1) {
        if (!cluster_map_range(m, range.to + 1, node, &range))
            return;
        if (range.from == range.to)
            buf_printf(text, " %u", range.from);
        else
            buf_printf(text, " %u-%u", range.from, range.to);
    }
    const bool has_marks = node == m->myself && m->node[node].master == CLUSTER_NOBODY;
    for (unsigned slot = 0; has_marks && slot < CLUSTER_SLOTS; slot++)
        if (m->other[slot] != CLUSTER_NOBODY)
            buf_printf(text, " [%u-%c-%s]", slot, m->owner[slot] == node ? '>' : '<',
                m->node[m->other[slot]].id);
}

static void
put_primary_moves(const struct cluster_map_sh *m, struct buf *text)
{
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++)
        if (m->other[slot] != CLUSTER_NOBODY)
            buf_printf(text, ",migrating=%u:%s", slot, m->node[m->other[slot]].id);
}

/* Appends all fields after the address. */
static void
put_rest(const struct cluster_map_sh *m, unsigned node, struct buf *text)
{
    const struct cluster_node_sh *n = &m->node[node];
    const struct cluster_node_sh *master = n->master == CLUSTER_NOBODY ? NULL : &m->node[n->master];
    buf_append_str(text, " ");
    put_flags(n, text);
    buf_printf(text, " %s %ld %ld %lu %s", master ? master->id : "-", (long)n->ping_ms,
        (long)n->pong_ms, (unsigned long)(master ? master->epoch : n->epoch),
        n->connected || node == m->myself ? "connected" : "disconnected");
    put_slots(m, node, text);
}

void
cluster_text_node(const struct cluster_map_sh *m, unsigned node, const char *ip, unsigned port,
    const char *host, struct buf *text)
{
    const struct cluster_node_sh *n = &m->node[node];
    buf_printf(text, "%s %s:%u@%u%s%s", n->id, ip, port, n->bus_port, host[0] ? "," : "", host);
    put_rest(m, node, text);
}

void
cluster_text_write(const struct cluster_map_sh *m, struct buf *text)
{
    for (unsigned i = 0; i < m->nodes; i++) {
        const struct cluster_node_sh *n = &m->node[i];
        buf_printf(text, "%s %s:%u@%u,%s,tls-port=%u", n->id, n->ip, n->port, n->bus_port, n->host,
            n->tls_port);
        if (n->shard[0])
            buf_printf(text, ",shard-id=%s", n->shard);
        if (n->copies)
            buf_append_str(text, ",copies=yes");
        if (n->has_successor)
            buf_append_str(text, ",heir=yes");
        if (n->lacks_catalog)
            buf_append_str(text, ",catalog=no");
        if (i == m->myself && n->master != CLUSTER_NOBODY)
            put_primary_moves(m, text);
        put_rest(m, i, text);
        buf_append_str(text, "\n");
    }
    buf_printf(text, "vars currentEpoch %lu lastVoteEpoch 0\n", (unsigned long)m->epoch);
}
