/* test_geo.c - cells, distances and searches: redis-server's numbers, and no place forgotten. */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "types/geo/geo.h"
#include "lib/base/rand.h"

/* What redis-server 7.0.15 answers to ZSCORE, GEOPOS, GEOHASH, and GEODIST to the first and the sixth. */
static const struct {
    struct geo_place place;
    uint64_t cell;
    const char *longitude, *latitude, *hash, *to_first, *to_sixth;
} known[] = {
    {{13.361389, 38.115556}, 3479099956230698, "13.36138933897018433", "38.11555639549629859",
        "sqc8b49rny0", "0.0000", "15566000.8110"},
    {{15.087269, 37.502669}, 3479447370796909, "15.08726745843887329", "37.50266842333162032",
        "sqdtr74hyu0", "166274.1516", "15571037.9141"},
    {{0, 0}, 3377699720527872, "0.00000268220901489", "0.00000126736058093", "s0000000000",
        "4454733.0204", "20020733.3994"},
    {{-180, -85.05112878}, 0, "-179.99999731779098511", "-85.05112751263942528", "00bh0hbj200",
        "14784257.5187", "9459922.0831"},
    {{180, 85.05112878}, 13510798882111488, "180.00000000000000000", "85.05112877999999910",
        "bp05b5048p0", "6307362.7206", "9459922.5060"},
    {{179.9999999, -1e-07}, 3377699720527871, "179.99999731779098511", "-0.00000126736058093",
        "rzzzzzzzzz0", "15566000.8110", "0.0000"},
    {{-73.9454966, 40.747533}, 1791875804419201, "-73.94549578428268433", "40.74753227099792952",
        "dr5rv3fe940", "7171337.9335", "11355521.6268"},
    {{139.6917, 35.6895}, 4171231230197045, "139.69170123338699341", "35.68950126697937009",
        "xn774c06kt0", "10128099.1117", "5753835.4857"},
    {{-0.1278, 51.5074}, 2163557714755072, "-0.12779921293258667", "51.50740077990133159",
        "gcpvj0duq50", "1824424.1366", "14291743.9234"},
    {{25.28, 84.9}, 3788365863658338, "25.27999967336654663", "84.89999983295615493", "ux1fzr866e0",
        "5216832.2015", "10523172.4638"},
};

static void
assert_prints(double value, const char *format, const char *text)
{
    char got[64];
    snprintf(got, sizeof got, format, value);
    cr_assert_str_eq(got, text);
}

Test(geo, places_known_to_redis)
{
    struct geo_place first = geo_middle(known[0].cell), sixth = geo_middle(known[5].cell);
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        char hash[GEO_HASH_LEN + 1] = "";
        struct geo_place middle = geo_middle(known[i].cell);
        cr_assert(geo_is_place(known[i].place));
        cr_assert_eq(geo_cell(known[i].place), known[i].cell);
        assert_prints(middle.longitude, "%.17f", known[i].longitude);
        assert_prints(middle.latitude, "%.17f", known[i].latitude);
        geo_hash(middle, hash);
        cr_assert_str_eq(hash, known[i].hash);
        assert_prints(geo_distance(middle, first), "%.4f", known[i].to_first);
        assert_prints(geo_distance(middle, sixth), "%.4f", known[i].to_sixth);
    }
    cr_assert_not(geo_is_place((struct geo_place){180.000001, 0}));
    cr_assert_not(geo_is_place((struct geo_place){0, -85.0511288}));
}

/* Any number may be a score. */
Test(geo, every_cell_has_a_middle)
{
    struct rand r = {{1, 2}};
    for (int i = 0; i < 100000; i++) {
        uint64_t cell = rand_next(&r) >> rand_below(&r, 64);
        struct geo_place p = geo_middle(cell);
        cr_assert(geo_is_place(p));
        if (cell >> 52 == 0)
            cr_assert_eq(geo_cell(p), cell);
    }
}

static double
between(struct rand *r, double min, double max)
{
    return min + (max - min) * ((double)(rand_next(r) >> 11) * 0x1p-53);
}

static struct geo_area
random_area(struct rand *r)
{
    struct geo_area a = {.middle = {between(r, -180, 180), between(r, -70, 70)}, .metres = 1};
    double reach = exp(between(r, 0, log(1e6)));
    a.is_box = rand_below(r, 2);
    a.radius = reach;
    a.width = reach * between(r, 0.5, 2);
    a.height = reach * between(r, 0.5, 2);
    return a;
}

/* What is in the area lies in one of the cells that are looked through, and in one only. */
Test(geo, nothing_inside_is_missed)
{
    struct rand r = {{3, 4}};
    unsigned inside = 0;
    for (int i = 0; i < 3000; i++) {
        struct geo_area a = random_area(&r);
        struct geo_cells ranges[GEO_RANGES_MAX];
        unsigned n = geo_cover(&a, ranges);
        double reach = (a.is_box ? fmax(a.width, a.height) : a.radius) / 111000;
        for (int k = 0; k < 100; k++) {
            struct geo_place p = {a.middle.longitude + between(&r, -reach, reach),
                a.middle.latitude + between(&r, -reach, reach)};
            double metres;
            if (!geo_is_place(p) || !geo_is_inside(&a, p, &metres))
                continue;
            unsigned found = 0;
            for (unsigned range = 0; range < n; range++)
                found += geo_cell(p) >= ranges[range].from && geo_cell(p) < ranges[range].end;
            cr_assert_eq(found, 1, "%u times", found);
            cr_assert_float_eq(metres, geo_distance(a.middle, p), 0);
            inside++;
        }
    }
    cr_assert_gt(inside, 50000);
}
