/* ft_ranges.c - numbers in ranges, and places in circles (see ft_ranges.h). */
#include "search/query/ft_ranges.h"

#include <math.h>

#include "search/query/ft_set.h"

#define COVERED_METRES_MAX 500e3
#define COVERED_LATITUDE_MAX 75

static bool
value_matches(const struct ft_node *node, double value)
{
    double metres;
    if (node->kind == FT_NODE_RANGE)
        return value >= node->low && value <= node->high;
    return geo_is_inside(&node->area, geo_middle((uint64_t)value), &metres);
}

bool
ft_ranges_match(const struct ft_node *node, const struct ft_segment *s,
    const struct ft_column *column, uint32_t document)
{
    struct ft_span span = ft_column_span(s, column, document);
    for (uint32_t item = span.first; item < span.end; item++)
        if (value_matches(node, FT_ITEM(s, double, column->items, item)))
            return true;
    return false;
}

/* How many items are below the value, or with `or_equal` not above it. */
static uint32_t
rank_of(const struct ft_segment *s, const struct ft_column *column, double value, bool or_equal)
{
    uint32_t low = 0, high = column->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        double there = FT_ITEM(
            s, double, column->items, FT_ITEM(s, uint32_t, column->order, middle));
        if (or_equal ? there <= value : there < value)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint32_t
scan_range(const struct ft_node *node, const struct ft_segment *s, double low, double high,
    uint64_t *bitmap, struct ft_work *w)
{
    struct ft_column column = ft_segment_column(s, node->field);
    uint32_t first = rank_of(s, &column, low, false), end = rank_of(s, &column, high, true);
    bool exact = node->kind == FT_NODE_RANGE;
    for (uint32_t rank = first; bitmap && rank < end && ft_step(w, exact ? 1 : 16); rank++) {
        uint32_t item = FT_ITEM(s, uint32_t, column.order, rank);
        uint32_t document = column.owners ? FT_ITEM(s, uint32_t, column.owners, item) : item;
        if (exact || value_matches(node, FT_ITEM(s, double, column.items, item)))
            ft_bitmap_set(bitmap, document);
    }
    ft_step(w, 64);
    return end > first ? end - first : 0;
}

uint64_t
ft_ranges_scan(
    const struct ft_node *node, const struct ft_segment *s, uint64_t *bitmap, struct ft_work *w)
{
    if (node->kind == FT_NODE_RANGE)
        return scan_range(node, s, node->low, node->high, bitmap, w);
    /* The cells around a circle leave parts of it out if it is large, or near a pole. */
    if (node->area.radius * node->area.metres > COVERED_METRES_MAX ||
        fabs(node->area.middle.latitude) > COVERED_LATITUDE_MAX)
        return scan_range(node, s, 0, INFINITY, bitmap, w);
    struct geo_cells cells[GEO_RANGES_MAX];
    uint64_t count = 0;
    for (unsigned i = 0, n = geo_cover(&node->area, cells); i < n; i++)
        count += scan_range(node, s, (double)cells[i].from, (double)(cells[i].end - 1), bitmap, w);
    return count;
}
