/* ft_shape.c - reads well-known text, and draws spherical shapes in the plane (see ft_shape.h). */
#include "search/base/ft_shape.h"

#include <ctype.h>
#include <math.h>

#include "search/base/ft_value.h"

#define TEXT_MAX (4u << 20)  /* bytes */
#define COORDINATE_MAX 1e100 /* products of three differences stay finite */
#define RADIANS (M_PI / 180)
#define GRID 0x1p-40 /* degrees; multiples of this can be moved by full turns without rounding */

/* An arc is halved until it is this close to its great circle. The earth's flattening, which is
 * ignored, moves long edges by more. */
#define ARC_ERROR_SHARE 1e-5 /* of the edge's length */
#define ARC_ERROR_MIN 1e-7   /* degrees: a centimetre */
#define ARC_LENGTH_MAX 1.0   /* degrees; the middle of a longer arc may hide an S-shaped bend */
#define ARC_HALVINGS_MAX 24u

struct shape_reader {
    struct ft_text text;
    size_t at;
    bool spherical;
    struct ft_shape *shape;
    uint32_t points;
    double turns; /* degrees that the ring has gained by crossing the antimeridian */
    struct ft_work *work;
};

bool
ft_shape_next_ring(struct ft_shape shape, struct ft_ring *ring)
{
    struct ft_point *head = ring->points ? ring->points + ring->count : shape.pairs + FT_SHAPE_HEAD;
    if (head == shape.pairs + shape.count)
        return false;
    *ring = (struct ft_ring){head + 1, (uint32_t)head->x};
    return true;
}

static void
move_points(struct ft_point *points, uint32_t count, double by)
{
    for (uint32_t i = 0; i < count; i++)
        points[i].x += by;
}

void
ft_shape_move(struct ft_shape shape, double by)
{
    move_points(shape.pairs, FT_SHAPE_HEAD, by);
    for (struct ft_ring ring = {0}; ft_shape_next_ring(shape, &ring);)
        move_points(ring.points, ring.count, by);
}

/* ---- drawing ---- */

static bool
append_pair(struct shape_reader *r, struct ft_point pair)
{
    struct ft_shape *s = r->shape;
    if (!(s->pairs = ft_grow(r->work, s->pairs, s->count, sizeof pair)))
        return false;
    s->pairs[s->count++] = pair;
    return true;
}

static bool
draw_point(struct shape_reader *r, struct ft_point p)
{
    const unsigned most = r->spherical ? FT_SHAPE_ARC_POINTS_MAX : FT_SHAPE_POINTS_MAX;
    if (++r->points > most)
        return ft_fail(r->work, "Invalid shape: it needs more than %u points; simplify it", most);
    return append_pair(r, p) && ft_step(r->work, 64);
}

static bool
draw_line(struct shape_reader *r, struct ft_point to)
{
    const struct ft_point from = r->shape->pairs[r->shape->count - 1];
    return (from.x == to.x && from.y == to.y) || draw_point(r, to);
}

static double
snap_to_grid(double degrees)
{
    return rint(degrees / GRID) * GRID;
}

/* Degrees are too small to overflow, and hypot would make the program need glibc 2.35. */
static double
distance_in_degrees(struct ft_point a, struct ft_point b)
{
    return sqrt((b.x - a.x) * (b.x - a.x) + (b.y - a.y) * (b.y - a.y));
}

/* Both directions give the same points, so neighbours with a common edge neither overlap nor leave
 * a gap. */
static bool
draw_arc(struct shape_reader *r, struct ft_point a, struct ft_point b, double error, unsigned depth)
{
    const double width = fabs(b.x - a.x), length = distance_in_degrees(a, b);
    if (width <= ARC_ERROR_MIN || depth == ARC_HALVINGS_MAX)
        return draw_line(r, b);
    const struct ft_point middle = {snap_to_grid((a.x + b.x) / 2),
        atan2(tan(a.y * RADIANS) + tan(b.y * RADIANS), 2 * cos(width / 2 * RADIANS)) / RADIANS};
    if (length <= ARC_LENGTH_MAX && fabs(middle.y - (a.y + b.y) / 2) * width <= error * length)
        return draw_line(r, b);
    return draw_arc(r, a, middle, error, depth + 1) && draw_arc(r, middle, b, error, depth + 1);
}

static bool
is_pole(const struct shape_reader *r, struct ft_point p)
{
    return r->spherical && fabs(p.y) == 90;
}

static bool
draw_edge(struct shape_reader *r, struct ft_point b)
{
    if (!r->spherical)
        return draw_line(r, b);
    const struct ft_point a = r->shape->pairs[r->shape->count - 1];
    const bool from_pole = is_pole(r, a), to_pole = is_pole(r, b);
    if (to_pole && !from_pole) /* along the meridian, whatever longitude the pole was given */
        return draw_line(r, (struct ft_point){a.x, b.y});
    const double eastward = b.x + r->turns - a.x;
    /* A pole is a line in the plane. An edge along it may take the long way, as maps draw
     * Antarctica. */
    if (fabs(eastward) > 180 && !(from_pole && to_pole && fabs(eastward) == FT_FULL_TURN))
        r->turns -= copysign(FT_FULL_TURN, eastward);
    b.x += r->turns;
    if (from_pole)
        return draw_line(r, (struct ft_point){b.x, a.y}) && draw_line(r, b);
    if (fabs(eastward) == 180)
        return ft_fail(r->work,
            "Invalid shape: the edge before offset %zu spans 180 degrees; add a point to it",
            r->at);
    return draw_arc(r, a, b, fmax(ARC_ERROR_MIN, ARC_ERROR_SHARE * distance_in_degrees(a, b)), 0);
}

/* Sets the shape's box from the outer ring. On a sphere, that ring is moved to begin between -180
 * and 180, and the holes are moved to it. */
static bool
place_ring(struct shape_reader *r, struct ft_ring ring, bool is_outer)
{
    struct ft_point *head = r->shape->pairs;
    struct ft_box box = {ring.points[0], ring.points[0]};
    for (uint32_t i = 1; i < ring.count; i++)
        box = ft_box_extend(box, ring.points[i]);
    if (r->spherical && (r->turns != 0 || box.high.x - box.low.x > FT_FULL_TURN))
        return ft_fail(r->work,
            "A ring around a pole is not supported by kv-stash: lead it along longitude 180 to "
            "the pole, and back along -180");
    const double west = is_outer ? -180 : head[0].x;
    const double by = r->spherical ? -floor((box.low.x - west) / FT_FULL_TURN) * FT_FULL_TURN : 0;
    move_points(ring.points, ring.count, by);
    if (is_outer) {
        head[0] = box.low;
        head[1] = box.high;
        move_points(head, FT_SHAPE_HEAD, by);
    }
    return true;
}

/* ---- reading ---- */

static void
skip_space(struct shape_reader *r)
{
    while (r->at < r->text.len && isspace((unsigned char)r->text.bytes[r->at]))
        r->at++;
}

static bool
take_token(struct shape_reader *r, const char *token)
{
    skip_space(r);
    const struct ft_text next = {r->text.bytes + r->at, strlen(token)};
    const bool found = next.len <= r->text.len - r->at && ft_text_is(next, token);
    r->at += found ? next.len : 0;
    return found;
}

static bool
fail_expecting(struct shape_reader *r, const char *what)
{
    return ft_fail(r->work, "Invalid shape: Expected %s at offset %zu", what, r->at);
}

static bool
open_list(struct shape_reader *r)
{
    return take_token(r, "(") || fail_expecting(r, "'('");
}

static bool
close_list(struct shape_reader *r)
{
    return take_token(r, ")") || fail_expecting(r, "')'");
}

static bool
read_coordinate(struct shape_reader *r, double *number)
{
    skip_space(r);
    struct ft_text digits = {r->text.bytes + r->at, 0};
    while (r->at + digits.len < r->text.len && digits.bytes[digits.len] &&
        strchr("0123456789.+-eE", digits.bytes[digits.len]))
        digits.len++;
    if (!digits.len || !ft_number_read(digits, number) || fabs(*number) > COORDINATE_MAX)
        return fail_expecting(r, "a number between -1e100 and 1e100");
    r->at += digits.len;
    return ft_step(r->work, 8 + digits.len);
}

static bool
read_position(struct shape_reader *r, struct ft_point *p)
{
    if (!read_coordinate(r, &p->x) || !read_coordinate(r, &p->y))
        return false;
    if (r->spherical && (fabs(p->x) > 180 || fabs(p->y) > 90))
        return ft_fail(r->work,
            "Invalid shape: %g %g is not a longitude and a latitude; use a FLAT field for other "
            "coordinates",
            p->x, p->y);
    p->x = r->spherical ? snap_to_grid(p->x) : p->x;
    return true;
}

/* Closes an open ring, as RediSearch does. */
static bool
read_ring(struct shape_reader *r)
{
    const uint32_t head = r->shape->count;
    struct ft_point first, next;
    if (!open_list(r) || !read_position(r, &first) || !append_pair(r, (struct ft_point){0}) ||
        !draw_point(r, first))
        return false;
    while (take_token(r, ",")) {
        if (!read_position(r, &next))
            return false;
        if (r->shape->count == head + 2 && is_pole(r, first) && !is_pole(r, next))
            r->shape->pairs[head + 1].x = first.x = next.x;
        if (!draw_edge(r, next))
            return false;
    }
    /* If the ring began at a pole, one edge leads to the pole's line and another one along it. */
    if (!close_list(r) || !draw_edge(r, first) || (is_pole(r, first) && !draw_edge(r, first)))
        return false;
    const struct ft_ring ring = {r->shape->pairs + head + 1, r->shape->count - head - 1};
    if (ring.count < 4)
        return ft_fail(
            r->work, "Invalid shape: the ring before offset %zu has too few points", r->at);
    r->shape->pairs[head].x = ring.count;
    return place_ring(r, ring, head == FT_SHAPE_HEAD);
}

static bool
read_rings(struct shape_reader *r)
{
    for (unsigned i = 0; i < FT_SHAPE_RINGS_MAX; i++) {
        if (!read_ring(r))
            return false;
        if (!take_token(r, ","))
            return true;
    }
    return ft_fail(r->work, "Invalid shape: it has more than %u rings", FT_SHAPE_RINGS_MAX);
}

bool
ft_shape_read(struct ft_shape *shape, struct ft_text wkt, bool spherical, struct ft_work *w)
{
    struct shape_reader r = {.text = wkt, .spherical = spherical, .shape = shape, .work = w};
    struct ft_point point = {0};
    *shape = (struct ft_shape){0};
    if (wkt.len > TEXT_MAX)
        return ft_fail(w, "Invalid shape: its text has more than %u MiB", TEXT_MAX >> 20);
    const bool is_point = take_token(&r, "POINT");
    if (!is_point && !take_token(&r, "POLYGON"))
        return fail_expecting(&r, "POINT or POLYGON");
    if (!ft_step(w, wkt.len / 4) || !open_list(&r) || (is_point && !read_position(&r, &point)))
        return false;
    for (unsigned i = 0; i < FT_SHAPE_HEAD; i++)
        if (!append_pair(&r, point))
            return false;
    if ((!is_point && !read_rings(&r)) || !close_list(&r))
        return false;
    skip_space(&r);
    return r.at == wkt.len || fail_expecting(&r, "the end of the text");
}
