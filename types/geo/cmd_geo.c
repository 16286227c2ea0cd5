/* cmd_geo.c - GEOADD, GEODIST, GEOHASH, GEOPOS: places of members (searching: cmd_geo_search.c).
 *
 * A place is a member's score: the number of its cell (geo.h). So any sorted set has places, and GEOADD is
 * a ZADD with computed scores, also in the log.
 *
 * Process: workers. Locks: exec took the key's shard. Crash: changes are the transaction's.
 */
#include "types/geo/cmd_geo.h"

#include <math.h>
#include <stdlib.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"
#include "types/geo/cmd_geo_parts.h"
#include "types/zset/cmd_zset.h"
#include "runtime/exec/keyspace.h"
#include "types/zset/type_zset.h"

/* ---- arguments and replies ------------------------------------------------------------------------------- */

bool
cmd_geo_number(struct cmd *c, int i, double *v, const char *error)
{
    if (real_read(cmd_arg(c, i), cmd_arg_len(c, i), v))
        return true;
    cmd_error(c, "%s", error ? error : "ERR value is not a valid float");
    return false;
}

bool
cmd_geo_place(struct cmd *c, int i, struct geo_place *p)
{
    if (!cmd_geo_number(c, i, &p->longitude, NULL) || !cmd_geo_number(c, i + 1, &p->latitude, NULL))
        return false;
    if (geo_is_place(*p))
        return true;
    cmd_error(c, "ERR invalid longitude,latitude pair %f,%f", p->longitude, p->latitude);
    return false;
}

bool
cmd_geo_unit(struct cmd *c, int i, double *metres)
{
    static const struct {
        const char *word;
        double metres;
    } units[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
    for (size_t k = 0; k < sizeof units / sizeof units[0]; k++)
        if (cmd_arg_is(c, i, units[k].word)) {
            *metres = units[k].metres;
            return true;
        }
    cmd_error(c, "ERR unsupported unit provided. please use M, KM, FT, MI");
    return false;
}

struct geo_place
cmd_geo_place_of(double score)
{
    /* As the conversion of a double to an unsigned number comes out on x86-64, also of one that is none. */
    uint64_t cell = score >= 0x1p63 ? (score < 0x1p64 ? (uint64_t)score : 0)
        : score >= -0x1p63          ? (uint64_t)(int64_t)score
                                    : 1ull << 63;
    return geo_middle(cell);
}

bool
cmd_geo_find(const struct type_at *z, const struct resp_arg *member, struct geo_place *p)
{
    struct type_zset_spot s;
    if (!z->entry || !type_zset_find(z, member->data, member->len, &s))
        return false;
    *p = cmd_geo_place_of(s.score);
    return true;
}

/* Four digits behind the point, rounded. */
void
cmd_geo_out_distance(struct cmd *c, double distance)
{
    int64_t parts = llrint(distance * 10000);
    uint64_t size = parts < 0 ? 0 - (uint64_t)parts : (uint64_t)parts;
    char text[2 * DECIMAL_DIGITS] = "-";
    size_t n = parts < 0;
    n += decimal_write_unsigned(size / 10000, text + n);
    size_t point = n;
    n += decimal_write_unsigned(10000 + size % 10000, text + n); /* the point replaces the 1 */
    text[point] = '.';
    char *to = resp_out_bulk_begin(c->out, n);
    if (to)
        memcpy(to, text, n);
}

/* 17 digits behind the point, without the zeros at their end. */
static void
out_degrees(struct cmd *c, double degrees)
{
    char text[REAL_CHARS];
    size_t n = real_write_fixed(degrees, REAL_PLACES_MAX, text);
    while (text[n - 1] == '0')
        n--;
    n -= text[n - 1] == '.';
    resp_out_double_text(c->out, text, n);
}

void
cmd_geo_out_place(struct cmd *c, struct geo_place p)
{
    resp_out_array(c->out, 2);
    out_degrees(c, p.longitude);
    out_degrees(c, p.latitude);
}

/* ---- GEOADD ------------------------------------------------------------------------------------------------ */

/* The argument behind the options. */
static int
first_place(const struct cmd *c, bool *contradict)
{
    bool nx = false, xx = false;
    int i = 2;
    for (; i < c->argc; i++) {
        if (cmd_arg_is(c, i, "nx"))
            nx = true;
        else if (cmd_arg_is(c, i, "xx"))
            xx = true;
        else if (!cmd_arg_is(c, i, "ch"))
            break;
    }
    *contradict = nx && xx;
    return i;
}

/* Writes the arguments of the same ZADD, whose scores' digits need room for one text each. False: the error
 * reply was written. */
static bool
as_zadd(struct cmd *c, int first, struct resp_arg *argv, char (*digits)[DECIMAL_DIGITS])
{
    argv[0] = (struct resp_arg){.data = (char *)(uintptr_t) "zadd", .len = 4};
    memcpy(argv + 1, c->argv + 1, (size_t)(first - 1) * sizeof *argv);
    for (int i = first, to = first; i < c->argc; i += 3, to += 2, digits++) {
        struct geo_place p;
        if (!cmd_geo_place(c, i, &p))
            return false;
        argv[to] = (struct resp_arg){
            .data = *digits, .len = decimal_write((int64_t)geo_cell(p), *digits)};
        argv[to + 1] = c->argv[i + 2];
    }
    return true;
}

void
cmd_geoadd(struct cmd *c)
{
    bool contradict;
    int first = first_place(c, &contradict), places = (c->argc - first) / 3;
    if ((c->argc - first) % 3 || contradict) {
        cmd_error_syntax(c);
        return;
    }
    struct resp_arg *argv = malloc((size_t)c->argc * (sizeof *argv + DECIMAL_DIGITS));
    if (!argv) {
        c->tx->want = SHM_WANT_HEAP;
        return;
    }
    if (as_zadd(c, first, argv, (char(*)[DECIMAL_DIGITS])(argv + c->argc))) {
        const struct resp_arg *own = c->argv;
        int argc = c->argc;
        c->argv = argv;
        c->argc = first + 2 * places;
        cmd_zadd(c);
        if (c->dirty > 0 && shm_tx_logging(c->tx))
            cmd_effect(c, c->argc, (const struct shm_effect_arg *)(const void *)argv);
        c->argv = own;
        c->argc = argc;
    }
    free(argv);
}

/* ---- asking for members ----------------------------------------------------------------------------------------- */

static bool
open_places(struct cmd *c, struct type_at *z)
{
    struct key_ref ref;
    return keyspace_open(c, 0, SHM_TYPE_ZSET, false, &ref, z);
}

void
cmd_geopos(struct cmd *c)
{
    struct type_at z;
    struct geo_place p;
    if (!open_places(c, &z))
        return;
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc; i++)
        if (cmd_geo_find(&z, &c->argv[i], &p))
            cmd_geo_out_place(c, p);
        else
            resp_out_null_array(c->out);
}

void
cmd_geohash(struct cmd *c)
{
    struct type_at z;
    struct geo_place p;
    char text[GEO_HASH_LEN];
    if (!open_places(c, &z))
        return;
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc; i++)
        if (cmd_geo_find(&z, &c->argv[i], &p)) {
            geo_hash(p, text);
            resp_out_bulk(c->out, text, sizeof text);
        } else {
            resp_out_null(c->out);
        }
}

void
cmd_geodist(struct cmd *c)
{
    struct type_at z;
    struct geo_place from, to;
    double metres = 1;
    if (c->argc == 5 && !cmd_geo_unit(c, 4, &metres))
        return;
    if (c->argc > 5) {
        cmd_error_syntax(c);
        return;
    }
    if (!open_places(c, &z))
        return;
    if (cmd_geo_find(&z, &c->argv[2], &from) && cmd_geo_find(&z, &c->argv[3], &to))
        cmd_geo_out_distance(c, geo_distance(from, to) / metres);
    else
        resp_out_null(c->out);
}
