/* ft_plan.h - the steps of an aggregation, and the rows that go through them.
 *
 * A row has one value for each slot of a frame. The first frame belongs to the matches of the
 * query; each GROUPBY begins a new one. A slot of the first frame is loaded only when a step or the
 * reply needs it, so rows that LIMIT drops never cost a look into their keys.
 */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_PLAN_H
#define KVSTASH_SEARCH_AGGREGATE_FT_PLAN_H

#include "search/aggregate/ft_aggregate.h"
#include "search/base/ft_expression.h"
#include "search/query/ft_property.h"

#define FT_SLOTS_MAX 4096u /* of one frame */
#define FT_STEPS_MAX 1024u
#define FT_NO_SLOT UINT32_MAX

enum ft_origin {
    FT_COMPUTED, /* a step writes it */
    FT_FROM_INDEX,
    FT_FROM_KEY,
    FT_KEY_NAME,
    FT_SCORE,
};

struct ft_slot {
    struct ft_text name;
    enum ft_origin origin;
    struct ft_property property; /* FT_FROM_INDEX, FT_FROM_KEY */
    bool hidden;                 /* the reply leaves it out */
    bool is_operand;             /* an expression reads it */
    bool replaced;               /* a later slot has its name */
};

struct ft_frame {
    struct ft_slot *slots;
    uint32_t count;
};

struct ft_record {
    struct ft_match match; /* of a group only `stamp`: its number */
    /* One for each slot. In the first frame one more follows: the hash for LOAD *, as a list of its
     * names and values. */
    struct ft_value *values;
    bool is_renewed; /* ft_renew.h: its values are newer than the match's document */
};

struct ft_records {
    struct ft_record *at;
    size_t count;
};

struct ft_sort_key {
    uint32_t slot;
    bool descending;
};

struct ft_reducer_kind;

/* In a cluster each shard may reduce its own rows, and the coordinator combine these results. */
enum ft_phase { FT_WHOLE, FT_PARTIAL, FT_COMBINE };

struct ft_reducer {
    enum ft_phase phase;
    struct ft_text function, alias; /* as they are written; the alias is optional */
    struct ft_args arguments;
    const struct ft_reducer_kind *kind;
    uint32_t input;        /* or FT_NO_SLOT */
    struct ft_sort_key by; /* FIRST_VALUE; its slot may be FT_NO_SLOT */
    double parameter;      /* QUANTILE, RANDOM_SAMPLE */
};

enum ft_step_kind { FT_LOAD, FT_APPLY, FT_FILTER, FT_GROUP, FT_SORT, FT_LIMIT };

struct ft_step {
    enum ft_step_kind kind;
    /* As it is written. Names can be resolved only after the query, whose options come last. */
    struct ft_args words;
    struct ft_text text, alias;
    /* The slots that it reads; of FT_GROUP the keys come first. */
    uint32_t *inputs, input_count;
    struct ft_expression *expression; /* APPLY, FILTER */
    uint32_t output;                  /* APPLY */
    struct ft_reducer *reducers;      /* GROUP */
    uint32_t reducer_count;
    struct ft_frame frame;    /* GROUP: the keys, the reducers, and what later steps add */
    struct ft_sort_key *keys; /* SORT */
    uint32_t key_count;       /* SORT, GROUP */
    uint64_t offset, limit;   /* LIMIT, SORT */
};

struct ft_fusion;

struct ft_plan {
    struct ft_query *query;
    struct ft_fusion *fusion; /* FT.HYBRID joins a second query to it; else NULL */
    struct ft_frame frame;
    struct ft_step *steps;
    uint32_t step_count;
    bool load_all, with_scores;
};

/* Reads a step if the next word begins one. False: it does not, or the work has stopped. */
bool ft_plan_take_step(struct ft_plan *plan, const struct ft_options *options, struct ft_args *a);
/* Appends a step of which the caller sets the rest. */
struct ft_step *ft_plan_add_step(struct ft_plan *plan, enum ft_step_kind kind, struct ft_work *w);
/* Appends a slot, which replaces any of the same name. FT_NO_SLOT: the work has stopped. */
uint32_t ft_frame_add(struct ft_frame *frame, struct ft_slot slot, struct ft_work *w);
/* Resolves the names in all steps, once the plan has its query. */
bool ft_plan_compile(struct ft_plan *plan, struct ft_work *w);

#endif
