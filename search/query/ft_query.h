/* ft_query.h - a query as a tree, and its parser.
 *
 *     tea -"green tea" @title|body:(pre* | %fuzzy%) @kind:{a | b} @price:[1 (10] ~fresh
 *     (@kind:{a})=>[KNN 10 @vector $q AS distance]
 *
 * The parser resolves names and parameters, so a tree needs only a view to run. It lies in the
 * work's memory.
 *
 * Source: RediSearch's documentation of the syntax and of its dialects.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_QUERY_H
#define KVSTASH_SEARCH_QUERY_FT_QUERY_H

#include "search/base/ft_geometry.h"
#include "search/index/ft_format.h"
#include "search/query/ft_options.h"
#include "types/geo/geo.h"

#define FT_QUERY_MAX (1u << 20) /* bytes */
#define FT_CLAUSES_MAX 65536u   /* nodes of a tree; by default also the terms of all its patterns */
#define FT_ANY_SLOP INT32_MAX

struct ft_probe;

enum ft_node_kind {
    FT_NODE_NOTHING,
    FT_NODE_ALL,
    FT_NODE_WORD,
    FT_NODE_TAG,
    FT_NODE_MISSING,
    FT_NODE_RANGE,
    FT_NODE_GEO,
    FT_NODE_SHAPE,
    FT_NODE_VECTOR, /* VECTOR_RANGE, or the KNN of a query */
    FT_NODE_KEYS,
    FT_NODE_AND,
    FT_NODE_OR,
    FT_NODE_NOT,
    FT_NODE_OPTIONAL,
};

/* How the text of a word or a tag matches terms. */
enum ft_form { FT_EXACT, FT_PREFIX, FT_SUFFIX, FT_INFIX, FT_WILDCARD, FT_FUZZY };

struct ft_node {
    enum ft_node_kind kind;
    uint32_t number; /* from 0, in its query */
    double weight;
    struct ft_node **children;
    uint32_t child_count;
    const struct ft_field *field; /* TAG, MISSING, RANGE, GEO, SHAPE, VECTOR */
    union {
        struct {                  /* WORD, TAG */
            struct ft_text text;  /* folded, unless the tag is CASESENSITIVE */
            struct ft_text uncut; /* TAG, optional: as it is written (ft_long_tag.h) */
            enum ft_form form;
            unsigned edits; /* FT_FUZZY */
            bool verbatim;  /* no stems, sounds or synonyms */
            bool
                phonetic; /* WORD: it is sought in a PHONETIC field, and not with $phonetic: false */
            ft_mask fields; /* WORD */
            uint64_t since; /* WORD that is a piece of a synonym: as in struct ft_synonym */
        };
        struct {          /* AND */
            int32_t slop; /* other words that may lie between those of the children */
            bool in_order;
        };
        struct { /* RANGE; both ends belong to it */
            double low, high;
            bool low_is_open, high_is_open; /* the query has named the number outside of it */
        };
        struct geo_area area;
        struct { /* SHAPE */
            struct ft_geometry *geometry;
            enum ft_relation relation;
            struct ft_text wkt;
        };
        struct { /* VECTOR */
            struct ft_probe *probe;
            double radius;
            double effort;             /* EF_RUNTIME of a KNN; 0: that of the field */
            struct ft_text yield_name; /* optional */
            double effort_min;         /* EF_MIN of a KNN; 0: the default */
        };
        struct ft_args keys;
    };
};

/* The work on one node and its children, summed over all segments. */
struct ft_cost {
    int64_t time_ns;
    uint64_t documents; /* that it produced or let through, dead ones included */
};

struct ft_query {
    const struct ft_schema *schema;
    struct ft_options options;
    unsigned word_rules;   /* ft_words.h */
    struct ft_cost *costs; /* by node, for FT.PROFILE; else NULL */
    struct ft_node *root;
    struct ft_node *nearest; /* NULL without KNN */
    uint64_t k;
    struct ft_node **nodes; /* by number; children come before their parents */
    uint32_t node_count;
    struct ft_node **yields; /* the VECTOR nodes whose distances have names */
    uint32_t yield_count;
    uint32_t fields_end; /* 1 more than the highest number of a field that the request uses */
};

static inline bool
ft_node_has_terms(const struct ft_node *node)
{
    return node->kind >= FT_NODE_WORD && node->kind <= FT_NODE_MISSING;
}

struct ft_query *ft_query_read(const struct ft_schema *schema, struct ft_text text,
    const struct ft_options *options, struct ft_work *w);

/* The place of the distance with this name among the yields, or FT_NO_YIELD. */
uint32_t ft_query_yield(const struct ft_query *q, struct ft_text name);
/* Notes that the request reads the field from the index. */
void ft_query_uses(struct ft_query *q, const struct ft_field *field);

#endif
