/* examples.h - short ways to write an index, some keys, and what a query answers. */
#ifndef KVSTASH_TESTS_UNIT_SEARCH_EXAMPLES_H
#define KVSTASH_TESTS_UNIT_SEARCH_EXAMPLES_H

#include <criterion/criterion.h>

#include "tests/lib/search_store.h"

/* Floats, and words for vectors of two of them. */
#define ZERO "\\x00\\x00\\x00\\x00"
#define ONE "\\x00\\x00\\x80\\x3f"
#define THREE "\\x00\\x00\\x40\\x40"
#define FOUR "\\x00\\x00\\x80\\x40"
#define PLANE(metric) "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC " metric
#define ORIGIN " PARAMS 2 q " ZERO ZERO " DIALECT 2"

static struct store *store;

static void
close_store(void)
{
    if (store)
        store_close(store);
    store = NULL;
}

/* The first line is the schema, the others are keys. Every second key ends a segment. */
#define GIVEN(...) given((const char *const[]){__VA_ARGS__, NULL})
static void
given(const char *const *lines)
{
    close_store();
    store = store_open(lines[0]);
    cr_assert(store, "%s: %s", lines[0], store_error());
    for (size_t i = 1; lines[i]; i++) {
        store_put(store, lines[i], 0);
        if (i % 2 == 0)
            store_publish(store);
    }
}

/* A reply that ends with "..." has to begin so. */
static void
expect_reply(const char *line, const char *got, const char *wanted)
{
    size_t len = strlen(wanted);
    bool is_beginning = len >= 3 && strcmp(wanted + len - 3, "...") == 0;
    cr_expect(strncmp(got, wanted, is_beginning ? len - 3 : len + 1) == 0,
        "%.200s\n  gives  %s\n  wanted %s", line, got, wanted);
}

#define SEARCH(line, wanted) expect_reply(line, store_search(store, line), wanted)
#define KEYS(line, wanted) SEARCH(line " NOCONTENT", wanted)
#define AGGREGATE(line, wanted) expect_reply(line, store_aggregate(store, line), wanted)

#endif
