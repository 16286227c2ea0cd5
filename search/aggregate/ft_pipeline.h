/* ft_pipeline.h - rows on their way through a plan, for the files of this folder. */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_PIPELINE_H
#define KVSTASH_SEARCH_AGGREGATE_FT_PIPELINE_H

#include "search/aggregate/ft_aggregate.h"
#include "search/aggregate/ft_plan.h"

enum ft_slot_state { FT_UNLOADED, FT_WANTED, FT_LOADED };

struct ft_pipeline {
    const struct ft_plan *plan;
    /* NULL in a coordinator. Its rows have all values but keys and scores loaded. */
    const struct ft_view *view;
    const struct ft_frame *frame;
    struct ft_records rows;
    uint64_t total;
    enum ft_slot_state *states; /* of the slots of the first frame */
    bool wants_hash;            /* the last load also reads all fields, for LOAD * */
    /* A renewed row repeats each APPLY and FILTER in front of this step, and is sorted again. */
    uint32_t expressions_end;
    const struct ft_step *last_sort; /* NULL: none has run */
    struct ft_work *work;
};

/* Without rows. */
bool ft_pipeline_begin(struct ft_pipeline *p, const struct ft_plan *plan,
    const struct ft_view *view, struct ft_work *w);
/* Runs the plan's query. */
bool ft_pipeline_find(struct ft_pipeline *p);
/* Loads the slots that are FT_WANTED, and reads each row's key once for all of them. It drops the
 * rows whose keys have gone, or no longer pass. */
bool ft_pipeline_load(struct ft_pipeline *p);
bool ft_pipeline_step(struct ft_pipeline *p, const struct ft_step *step);
/* Runs the plan's steps from this one on. */
bool ft_pipeline_finish(struct ft_pipeline *p, uint32_t first_step, struct ft_table *table);

#endif
