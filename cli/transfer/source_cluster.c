/* source_cluster.c - items out of all primaries of a cluster, one after the other (see source.h).
 *
 * A slot that moves meanwhile could be missed on both of its nodes. So the source fails at its end
 * if any slot has another primary than at its beginning.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/transfer/library_set.h"
#include "cli/transfer/primaries.h"
#include "cli/transfer/source.h"

_Static_assert(SOURCE_ERROR_MAX >= LINK_ERROR_MAX, "primaries_ask writes a source's error");

struct cluster_source {
    struct source source; /* first */
    struct primaries *primaries;
    const struct filter *filter;
    int64_t scan_count;
    struct library_set libraries;
    unsigned at;         /* the primary that is being read */
    struct source *node; /* NULL: it is not connected yet */
    bool asked_slotless;
};

static struct source *
open_node(const struct cluster_source *c, unsigned primary, char *error)
{
    struct link_address address = primaries_address(c->primaries, primary);
    return source_open_server(&address, c->filter, c->scan_count, error);
}

static enum source_result
check_slots(struct cluster_source *c)
{
    struct primaries *now = primaries_ask(&c->primaries->asked, c->source.error);
    bool same = now && primaries_are_same(now, c->primaries);
    if (now && !same)
        snprintf(c->source.error, SOURCE_ERROR_MAX,
            "slots moved to another primary during the export, so keys may be missing: export "
            "again");
    free(now);
    return same ? SOURCE_END : SOURCE_FAILED;
}

/* Each primary has its own series, but all have the same indexes. */
static void
add_missing(struct source_missing *sum, const struct source_missing *node)
{
    sum->indexes = node->indexes > sum->indexes ? node->indexes : sum->indexes;
    sum->rules += node->rules;
    sum->unknown += node->unknown;
}

static enum source_result
cluster_next(struct source *source, struct item *item)
{
    struct cluster_source *c = (struct cluster_source *)source;
    while (c->at < c->primaries->count) {
        if (!c->node && !(c->node = open_node(c, c->at, source->error)))
            return SOURCE_FAILED;
        enum source_result result = c->node->next(c->node, item);
        if (result == SOURCE_ITEM && item->kind == ITEM_FUNCTION) {
            enum library_verdict verdict = library_set_add(
                &c->libraries, c->primaries, c->at, item->value.data, item->value.len);
            if (verdict == LIBRARY_NEW)
                return SOURCE_ITEM;
            if (verdict == LIBRARY_KNOWN || !filter_takes(c->filter, item))
                continue;
            snprintf(source->error, sizeof source->error, "%s", c->libraries.why);
            return SOURCE_SKIPPED;
        }
        if (result == SOURCE_SKIPPED || result == SOURCE_FAILED)
            memcpy(source->error, c->node->error, sizeof source->error);
        if (result != SOURCE_END)
            return result;
        add_missing(&source->missing, &c->node->missing);
        if (c->at++ == 0)
            memcpy(source->warning, c->node->warning, sizeof source->warning);
        source_close(c->node);
        c->node = NULL;
        if (primaries_has_strays(c->primaries, c->at - 1, source->error))
            return SOURCE_SKIPPED;
    }
    if (!c->asked_slotless) {
        c->asked_slotless = true;
        if (primaries_slotless_has_strays(c->primaries, source->error))
            return SOURCE_SKIPPED;
    }
    return check_slots(c);
}

static void
cluster_close(struct source *source)
{
    struct cluster_source *c = (struct cluster_source *)source;
    source_close(c->node);
    library_set_destroy(&c->libraries);
    free(c->primaries);
    free(c);
}

/* The sink and the progress need these before the first item. */
static bool
count_keys(struct cluster_source *c, char *error)
{
    for (unsigned i = 0; i < c->primaries->count; i++) {
        struct source *node = open_node(c, i, error);
        if (!node)
            return false;
        c->source.total += node->total;
        c->source.timed |= node->timed;
        source_close(node);
    }
    return true;
}

struct source *
source_open_cluster(const struct link_address *address, const struct filter *filter,
    int64_t scan_count, char *error)
{
    struct cluster_source *c = calloc(1, sizeof *c);
    if (!c) {
        snprintf(error, SOURCE_ERROR_MAX, "out of memory");
        return NULL;
    }
    c->source = (struct source){
        .next = cluster_next, .close = cluster_close, .unit = PROGRESS_KEYS};
    c->filter = filter;
    c->scan_count = scan_count;
    c->primaries = primaries_ask(address, error);
    if (c->primaries && count_keys(c, error))
        return &c->source;
    cluster_close(&c->source);
    return NULL;
}
