/* geo.c - places, cells and distances on earth (see geo.h).
 *
 * A cell of any size is a column and a row of a grid with 2^level of both; the smallest ones, which are stored, have
 * level 26.
 *
 * Process: any. Fails: never.
 */
#include "types/geo/geo.h"

#include <math.h>

#define LEVEL_MAX 26u
#define LONGITUDE_MAX 180.0
#define LATITUDE_MAX 85.05112878
#define POLE 90.0
#define DEGREE (M_PI / 180.0)
#define EARTH_RADIUS 6372797.560856 /* metres, quadratic mean */
#define HALF_EQUATOR 20037726.37    /* metres, on the square map */

bool
geo_is_place(struct geo_place p)
{
    return fabs(p.longitude) <= LONGITUDE_MAX && fabs(p.latitude) <= LATITUDE_MAX;
}

/* ---- cells ----------------------------------------------------------------------------------------------- */

struct cell {
    uint32_t column, row;
    unsigned level;
};

struct edges {
    double west, east, south, north;
};

/* Moves the bits of a number apart, so that there is room for another's between them. */
static uint64_t
spread(uint32_t number)
{
    uint64_t n = number;
    n = (n | n << 16) & 0x0000FFFF0000FFFF;
    n = (n | n << 8) & 0x00FF00FF00FF00FF;
    n = (n | n << 4) & 0x0F0F0F0F0F0F0F0F;
    n = (n | n << 2) & 0x3333333333333333;
    return (n | n << 1) & 0x5555555555555555;
}

/* Takes every second bit, from the lowest on. */
static uint32_t
gather(uint64_t n)
{
    n &= 0x5555555555555555;
    n = (n | n >> 1) & 0x3333333333333333;
    n = (n | n >> 2) & 0x0F0F0F0F0F0F0F0F;
    n = (n | n >> 4) & 0x00FF00FF00FF00FF;
    n = (n | n >> 8) & 0x0000FFFF0000FFFF;
    return (uint32_t)(n | n >> 16);
}

static uint64_t
number_of(struct cell c)
{
    return spread(c.column) << 1 | spread(c.row);
}

/* The cell of a place on a map that ends at these latitudes. Who stands on its eastern or northern edge is in a
 * column or row of their own. */
static struct cell
cell_at(struct geo_place p, unsigned level, double latitude_max)
{
    double across = (p.longitude + LONGITUDE_MAX) / (LONGITUDE_MAX + LONGITUDE_MAX);
    double up = (p.latitude + latitude_max) / (latitude_max + latitude_max);
    double cells = (double)(1u << level);
    return (struct cell){(uint32_t)(across * cells), (uint32_t)(up * cells), level};
}

static struct edges
edges_of(struct cell c)
{
    const double cells = (double)(1u << c.level), width = 2 * LONGITUDE_MAX,
                 height = 2 * LATITUDE_MAX;
    return (struct edges){
        .west = -LONGITUDE_MAX + c.column / cells * width,
        .east = -LONGITUDE_MAX + (c.column + 1) / cells * width,
        .south = -LATITUDE_MAX + c.row / cells * height,
        .north = -LATITUDE_MAX + (c.row + 1) / cells * height,
    };
}

static double
within(double degrees, double max)
{
    return degrees > max ? max : degrees < -max ? -max : degrees;
}

uint64_t
geo_cell(struct geo_place p)
{
    return number_of(cell_at(p, LEVEL_MAX, LATITUDE_MAX));
}

struct geo_place
geo_middle(uint64_t cell)
{
    struct edges e = edges_of((struct cell){gather(cell >> 1), gather(cell), LEVEL_MAX});
    return (struct geo_place){within((e.west + e.east) / 2, LONGITUDE_MAX),
        within((e.south + e.north) / 2, LATITUDE_MAX)};
}

void
geo_hash(struct geo_place p, char text[GEO_HASH_LEN])
{
    static const char letters[] = "0123456789bcdefghjkmnpqrstuvwxyz";
    uint64_t bits = number_of(cell_at(p, LEVEL_MAX, POLE));
    for (unsigned i = 0; i < GEO_HASH_LEN - 1; i++)
        text[i] = letters[bits >> (2 * LEVEL_MAX - 5 * (i + 1)) & 31];
    text[GEO_HASH_LEN - 1] = letters[0]; /* two bits are left: too few for it */
}

/* ---- distances ------------------------------------------------------------------------------------------- */

static double
distance_north(double from, double to)
{
    return EARTH_RADIUS * fabs(to * DEGREE - from * DEGREE);
}

double
geo_distance(struct geo_place a, struct geo_place b)
{
    double across = sin((b.longitude * DEGREE - a.longitude * DEGREE) / 2);
    if (across == 0)
        return distance_north(a.latitude, b.latitude);
    double from = a.latitude * DEGREE, to = b.latitude * DEGREE, up = sin((to - from) / 2);
    return 2 * EARTH_RADIUS * asin(sqrt(up * up + cos(from) * cos(to) * across * across));
}

bool
geo_is_inside(const struct geo_area *a, struct geo_place p, double *metres)
{
    if (a->is_box &&
        (distance_north(p.latitude, a->middle.latitude) > a->height * a->metres / 2 ||
            geo_distance(p, (struct geo_place){a->middle.longitude, p.latitude}) >
                a->width * a->metres / 2))
        return false;
    *metres = geo_distance(a->middle, p);
    return a->is_box || !(*metres > a->radius * a->metres);
}

/* ---- polygons ---------------------------------------------------------------------------------------------- */

void
geo_bound(struct geo_polygon *polygon)
{
    const double margin = 1e-9; /* degrees; more than rounding moves the crossing of an edge */
    struct geo_place least = polygon->corner[0], most = least;
    for (unsigned i = 1; i < polygon->n; i++) {
        struct geo_place p = polygon->corner[i];
        least = (struct geo_place){
            fmin(least.longitude, p.longitude), fmin(least.latitude, p.latitude)};
        most = (struct geo_place){
            fmax(most.longitude, p.longitude), fmax(most.latitude, p.latitude)};
    }
    polygon->least = (struct geo_place){least.longitude - margin, least.latitude};
    polygon->most = (struct geo_place){most.longitude + margin, most.latitude};
}

static bool
overlaps(const struct geo_polygon *polygon, struct geo_place least, struct geo_place most)
{
    return most.latitude >= polygon->least.latitude && least.latitude <= polygon->most.latitude &&
        most.longitude >= polygon->least.longitude && least.longitude <= polygon->most.longitude;
}

/* The first cell is the south-western one, and the last the north-eastern one. */
bool
geo_may_touch(const struct geo_polygon *polygon, struct geo_cells cells)
{
    return overlaps(polygon, geo_middle(cells.from), geo_middle(cells.end - 1));
}

/* A ray to the east crosses the border an odd number of times. */
bool
geo_is_in_polygon(const struct geo_polygon *polygon, struct geo_place p)
{
    bool inside = false;
    if (!overlaps(polygon, p, p))
        return false;
    for (unsigned i = 0, last = polygon->n - 1; i < polygon->n; last = i++) {
        struct geo_place a = polygon->corner[i], b = polygon->corner[last];
        if ((a.latitude > p.latitude) != (b.latitude > p.latitude) &&
            p.longitude < (b.longitude - a.longitude) * (p.latitude - a.latitude) /
                        (b.latitude - a.latitude) +
                    a.longitude)
            inside = !inside;
    }
    return inside;
}

/* The middle is where the mean of the corners, as points in space, lies under the sky. */
static struct geo_place
middle_of(const struct geo_polygon *polygon)
{
    double x = 0, y = 0, z = 0;
    for (unsigned i = 0; i < polygon->n; i++) {
        double longitude = polygon->corner[i].longitude * DEGREE,
               latitude = polygon->corner[i].latitude * DEGREE;
        x += cos(latitude) * cos(longitude);
        y += cos(latitude) * sin(longitude);
        z += sin(latitude);
    }
    return (struct geo_place){atan2(y, x) / DEGREE, atan2(z, sqrt(x * x + y * y)) / DEGREE};
}

/* An edge is straight on the map and may bend outwards on the globe, so its parts are measured as well. */
struct geo_area
geo_around(const struct geo_polygon *polygon)
{
    enum { PARTS = 16 };
    struct geo_area a = {.middle = middle_of(polygon), .metres = 1};
    for (unsigned i = 0, last = polygon->n - 1; i < polygon->n; last = i++)
        for (unsigned k = 0; k < PARTS; k++) {
            struct geo_place from = polygon->corner[last], to = polygon->corner[i];
            double part = (double)k / PARTS;
            struct geo_place p = {from.longitude + (to.longitude - from.longitude) * part,
                from.latitude + (to.latitude - from.latitude) * part};
            a.radius = fmax(a.radius, geo_distance(a.middle, p));
        }
    a.radius *= 1.01;
    return a;
}

/* ---- cells to look through --------------------------------------------------------------------------------- */

/* How large cells should be so that one and its neighbours hold the area, mostly. */
static unsigned
level_for(const struct geo_area *a)
{
    double reach = a->metres *
        (a->is_box ? sqrt(a->width / 2 * (a->width / 2) + a->height / 2 * (a->height / 2))
                   : a->radius);
    double latitude = fabs(a->middle.latitude);
    int level = -1;
    if (reach == 0)
        return LEVEL_MAX;
    while (reach < HALF_EQUATOR) {
        reach *= 2;
        level++;
    }
    level -= (latitude > 66) + (latitude > 80); /* meridians come together */
    return level < 1 ? 1 : level > (int)LEVEL_MAX ? LEVEL_MAX : (unsigned)level;
}

/* What lies around the area: its edges are those on the side of the pole, north of the equator, and on the other south of it, as
 * in Redis. */
static struct edges
edges_around(const struct geo_area *a)
{
    struct geo_place m = a->middle;
    double up = a->metres * (a->is_box ? a->height / 2 : a->radius) / EARTH_RADIUS / DEGREE;
    double across = a->metres * (a->is_box ? a->width / 2 : a->radius) / EARTH_RADIUS;
    across = across / cos((m.latitude < 0 ? m.latitude - up : m.latitude + up) * DEGREE) / DEGREE;
    return (struct edges){
        m.longitude - across, m.longitude + across, m.latitude - up, m.latitude + up};
}

/* The cell so many columns and rows away; the world has no end. */
static struct cell
neighbour(struct cell c, int columns, int rows)
{
    uint32_t last = (1u << c.level) - 1;
    if (columns)
        c.column = (c.column + (uint32_t)columns) & last;
    if (rows)
        c.row = (c.row + (uint32_t)rows) & last;
    return c;
}

/* Do the cells next to this one reach as far as the area? */
static bool
reaches(struct cell c, const struct edges *area)
{
    return edges_of(neighbour(c, 0, 1)).north >= area->north &&
        edges_of(neighbour(c, 0, -1)).south <= area->south &&
        edges_of(neighbour(c, 1, 0)).east >= area->east &&
        edges_of(neighbour(c, -1, 0)).west <= area->west;
}

/* Is the area's edge inside the cell, so that nothing can be found beyond it in this direction? */
static bool
ends_before(const struct edges *cell, const struct edges *area, int columns, int rows)
{
    return (rows < 0 && cell->south < area->south) || (rows > 0 && cell->north > area->north) ||
        (columns < 0 && cell->west < area->west) || (columns > 0 && cell->east > area->east);
}

unsigned
geo_cover(const struct geo_area *a, struct geo_cells ranges[GEO_RANGES_MAX])
{
    static const struct {
        int columns, rows;
    } ways[GEO_RANGES_MAX] = {
        {0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
    struct edges area = edges_around(a);
    struct cell c = cell_at(a->middle, level_for(a), LATITUDE_MAX);
    if (c.level > 1 && !reaches(c, &area))
        c = cell_at(a->middle, c.level - 1, LATITUDE_MAX);
    struct edges own = edges_of(c);
    unsigned n = 0, shift = 2 * (LEVEL_MAX - c.level);
    for (unsigned i = 0; i < GEO_RANGES_MAX; i++) {
        if (c.level > 1 && ends_before(&own, &area, ways[i].columns, ways[i].rows))
            continue;
        uint64_t cell = number_of(neighbour(c, ways[i].columns, ways[i].rows));
        struct geo_cells range = {cell << shift, (cell + 1) << shift};
        if (n < 2 ||
            range.from != ranges[n - 1].from) /* large cells meet on the other side of the world */
            ranges[n++] = range;
    }
    return n;
}
