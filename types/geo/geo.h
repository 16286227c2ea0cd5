/* geo.h - places on earth as numbers: cells, distances, and which cells to search.
 *
 * The world is a square of longitudes and latitudes, halved 26 times in both directions. A cell's number
 * has the bits of both halvings in turn, longitude first, so it is 52 bits long, a double holds it, and cells that
 * lie in one larger cell have neighbouring numbers. A search looks through the larger cell around its
 * centre and those next to it, and asks for the distance of what it finds there.
 *
 * Every result is, to the last digit, that of Redis 7.0, whose sorted sets have such cells as scores: limits
 * (those of EPSG:3857), radius of the earth and the order of computing steps are the same. Numbering cells
 * this way goes back to G. M. Morton (1966), the text form to Gustavo Niemeyer's geohash.org; distances are
 * by the haversine formula.
 *
 * Process: any. Fails: never; places are the caller's to check (geo_is_place).
 */
#ifndef KVSTASH_BASE_GEO_H
#define KVSTASH_BASE_GEO_H

#include <stdbool.h>
#include <stdint.h>

struct geo_place {
    double longitude, latitude; /* degrees */
};

/* Within the world: +-180 degrees, and +-85.05112878, since no square holds the poles. */
bool geo_is_place(struct geo_place p);

/* ---- cells --------------------------------------------------------------------------------------- */

uint64_t geo_cell(struct geo_place p);
/* The middle of a cell, which stands for all places in it. Any number is taken for one. */
struct geo_place geo_middle(uint64_t cell);

#define GEO_HASH_LEN 11u
/* The text form, as on geohash.org; its last character is always 0. */
void geo_hash(struct geo_place p, char text[GEO_HASH_LEN]);

/* ---- searching ------------------------------------------------------------------------------------- */

/* Metres. */
double geo_distance(struct geo_place a, struct geo_place b);

struct geo_area {
    struct geo_place middle;
    double metres;        /* in one of the unit of what follows */
    double radius;        /* of a circle; of a box it is not looked at */
    double width, height; /* of a box */
    bool is_box;
};

/* Is the place in the area? Then *metres is how far it is from the middle. */
bool geo_is_inside(const struct geo_area *a, struct geo_place p, double *metres);

/* A polygon whose last corner joins the first. Its edges are straight on a map of longitudes and latitudes. */
struct geo_polygon {
    struct geo_place *corner;
    unsigned n;                   /* at least 3 */
    struct geo_place least, most; /* of a box around it */
};
/* Finds that box, which geo_is_in_polygon needs. */
void geo_bound(struct geo_polygon *polygon);
bool geo_is_in_polygon(const struct geo_polygon *polygon, struct geo_place p);
/* A circle that the polygon lies in, around the middle of its corners. */
struct geo_area geo_around(const struct geo_polygon *polygon);

/* Cells from .. end - 1. */
struct geo_cells {
    uint64_t from, end;
};
#define GEO_RANGES_MAX 9u
/* The cells to look through, in the order in which Redis does, which is that of its unsorted replies;
 * returns how many ranges. */
unsigned geo_cover(const struct geo_area *a, struct geo_cells ranges[GEO_RANGES_MAX]);
/* May a place of these cells lie in the polygon's box? They are all that one larger cell holds. */
bool geo_may_touch(const struct geo_polygon *polygon, struct geo_cells cells);

#endif
