/* ft_plan.c - reads the steps of an aggregation, and resolves their names (see ft_plan.h). */
#include "search/aggregate/ft_plan.h"

#include "search/aggregate/ft_reducers.h"

#define SORTED_ROWS 10u /* what SORTBY keeps without MAX and LIMIT */

/* ---- reading ---- */

struct ft_step *
ft_plan_add_step(struct ft_plan *plan, enum ft_step_kind kind, struct ft_work *w)
{
    if (plan->step_count == FT_STEPS_MAX) {
        ft_fail(w, "An aggregation can have at most %u steps", FT_STEPS_MAX);
        return NULL;
    }
    if (!(plan->steps = ft_grow(w, plan->steps, plan->step_count, sizeof *plan->steps)))
        return NULL;
    plan->steps[plan->step_count].kind = kind;
    return &plan->steps[plan->step_count++];
}

static bool
read_alias(struct ft_args *a, struct ft_text *alias)
{
    return !ft_args_take(a, "AS") || ft_args_text(a, "AS", alias);
}

static bool
read_group(struct ft_step *step, struct ft_args *a)
{
    if (!ft_args_list(a, "GROUPBY", &step->words))
        return false;
    while (ft_args_take(a, "REDUCE")) {
        struct ft_reducer r = {0};
        if (!ft_args_text(a, "REDUCE", &r.function) || !ft_args_list(a, "REDUCE", &r.arguments) ||
            !read_alias(a, &r.alias) ||
            !(step->reducers = ft_grow(a->work, step->reducers, step->reducer_count, sizeof r)))
            return false;
        step->reducers[step->reducer_count++] = r;
    }
    return true;
}

static bool
read_sort(struct ft_plan *plan, struct ft_step *step, struct ft_args *a)
{
    int64_t most = 0;
    if (!ft_args_list(a, "SORTBY", &step->words) ||
        (ft_args_take(a, "MAX") && !ft_args_integer(a, "MAX", 0, INT64_MAX, &most)))
        return false;
    step->limit = (uint64_t)most;
    if (step->words.count == 0) { /* nothing is sorted, and only MAX cuts */
        step->kind = FT_LIMIT;
        plan->step_count -= most == 0;
        return true;
    }
    /* A LIMIT right in front of SORTBY is meant for the sorted rows. */
    if (plan->step_count > 1 && step[-1].kind == FT_LIMIT &&
        (plan->step_count == 2 || step[-2].kind != FT_SORT)) {
        struct ft_step sort = *step;
        *step = step[-1];
        step[-1] = sort;
    }
    return true;
}

bool
ft_plan_take_step(struct ft_plan *plan, const struct ft_options *options, struct ft_args *a)
{
    static const char *const keywords[] = {
        "LOAD", "APPLY", "FILTER", "GROUPBY", "SORTBY", "LIMIT", NULL};
    int kind = ft_args_try_choice(a, keywords);
    struct ft_step *step = kind < 0 ? NULL
                                    : ft_plan_add_step(plan, (enum ft_step_kind)kind, a->work);
    if (!step)
        return false;
    switch (step->kind) {
    case FT_LOAD:
        if (!ft_args_take(a, "*"))
            return ft_args_list(a, "LOAD", &step->words);
        return plan->load_all = true;
    case FT_APPLY:
        return ft_args_text(a, "APPLY", &step->text) && read_alias(a, &step->alias);
    case FT_FILTER:
        return ft_args_text(a, "FILTER", &step->text);
    case FT_GROUP:
        return read_group(step, a);
    case FT_SORT:
        return read_sort(plan, step, a);
    default:
        return ft_options_read_limit(
            a, options->settings.aggregate_rows_max, &step->offset, &step->limit);
    }
}

/* ---- names ---- */

struct compiler {
    struct ft_plan *plan;
    struct ft_frame *frame; /* of the rows that come to the step */
    struct ft_step *step;
    struct ft_work *work;
};

static uint32_t
find_slot(const struct ft_frame *frame, struct ft_text name)
{
    for (uint32_t i = 0; i < frame->count; i++)
        if (!frame->slots[i].replaced && ft_text_equal(frame->slots[i].name, name))
            return i;
    return FT_NO_SLOT;
}

uint32_t
ft_frame_add(struct ft_frame *frame, struct ft_slot slot, struct ft_work *w)
{
    uint32_t old = find_slot(frame, slot.name);
    if (old != FT_NO_SLOT)
        frame->slots[old].replaced = frame->slots[old].hidden = true;
    if (frame->count == FT_SLOTS_MAX)
        ft_fail(w, "A row can have at most %u properties", FT_SLOTS_MAX);
    if (!ft_step(w, 8 + frame->count) ||
        !(frame->slots = ft_grow(w, frame->slots, frame->count, sizeof slot)))
        return FT_NO_SLOT;
    frame->slots[frame->count] = slot;
    return frame->count++;
}

/* LOAD wants a value as the key has it. A step takes it from a column where there is one, and so
 * sees a SORTABLE text in lower case. */
static enum ft_origin
origin_of(const struct ft_query *q, const struct ft_property *p, bool is_load)
{
    const struct ft_field *field = p->field;
    if (ft_property_is_key(p))
        return FT_KEY_NAME;
    if (!ft_property_is_indexed(p))
        return FT_FROM_KEY;
    bool differs = field && (q->schema->on_json || (field->sortable && !field->unf));
    return is_load && differs ? FT_FROM_KEY : FT_FROM_INDEX;
}

static bool
slot_of_property(struct compiler *c, struct ft_text name, bool is_load, struct ft_slot *slot)
{
    *slot = (struct ft_slot){0};
    if (!ft_property_find(&slot->property, c->plan->query, name, c->work))
        return false;
    slot->name = slot->property.name;
    slot->origin = origin_of(c->plan->query, &slot->property, is_load);
    if (slot->origin == FT_FROM_INDEX && slot->property.field)
        ft_query_uses(c->plan->query, slot->property.field);
    return true;
}

/* A field of the schema needs no LOAD. */
static bool
resolve_input(void *compiler, struct ft_text name, uint32_t *number)
{
    struct compiler *c = compiler;
    struct ft_step *step = c->step;
    struct ft_slot slot;
    if ((*number = find_slot(c->frame, name)) == FT_NO_SLOT) {
        if (!slot_of_property(c, name, false, &slot))
            return false;
        bool is_known = slot.property.field || slot.origin == FT_KEY_NAME || c->plan->load_all;
        if (!is_known || c->frame != &c->plan->frame)
            return ft_fail(c->work, "Property `%.*s` not loaded nor in %s", FT_SHOW(name),
                step->kind == FT_APPLY || step->kind == FT_FILTER ? "pipeline" : "schema");
        if ((*number = ft_frame_add(c->frame, slot, c->work)) == FT_NO_SLOT)
            return false;
    }
    if (!(step->inputs = ft_grow(c->work, step->inputs, step->input_count, sizeof *number)))
        return false;
    step->inputs[step->input_count++] = *number;
    return ft_step(c->work, c->frame->count);
}

static struct ft_text
without_at(struct ft_text name)
{
    size_t at = ft_text_begins(name, FT_TEXT("@"));
    return (struct ft_text){name.bytes + at, name.len - at};
}

/* ---- steps ---- */

static bool
compile_load(struct compiler *c)
{
    struct ft_args list = c->step->words;
    if (c->frame != &c->plan->frame)
        return ft_fail(c->work, "LOAD cannot be applied after projectors or reducers");
    while (ft_args_left(&list)) {
        struct ft_slot slot;
        if (!slot_of_property(c, ft_args_next(&list), true, &slot) ||
            !read_alias(&list, &slot.name))
            return false;
        uint32_t old = find_slot(c->frame, slot.name);
        /* The key's own value must not replace a score, or what APPLY has computed. */
        if (old != FT_NO_SLOT && c->frame->slots[old].origin != FT_FROM_INDEX)
            c->frame->slots[old].hidden = false;
        else if (ft_frame_add(c->frame, slot, c->work) == FT_NO_SLOT)
            return false;
    }
    return true;
}

static bool
compile_expression(struct compiler *c)
{
    struct ft_step *step = c->step;
    struct ft_scope scope = {
        .resolve = resolve_input, .arg = c, .params = c->plan->query->options.params};
    if (!(step->expression = ft_expression_read(step->text, &scope, c->work)))
        return false;
    for (uint32_t i = 0; i < step->input_count; i++)
        c->frame->slots[step->inputs[i]].is_operand = true;
    struct ft_slot output = {.name = step->alias.bytes ? step->alias : step->text};
    return step->kind == FT_FILTER ||
        (step->output = ft_frame_add(c->frame, output, c->work)) != FT_NO_SLOT;
}

static bool
add_group_slot(struct compiler *c, struct ft_text name)
{
    if (find_slot(&c->step->frame, name) != FT_NO_SLOT)
        return ft_fail(c->work, "Property `%.*s` specified more than once", FT_SHOW(name));
    return ft_frame_add(&c->step->frame, (struct ft_slot){.name = name}, c->work) != FT_NO_SLOT;
}

static bool
resolve_argument(void *compiler, struct ft_text name, uint32_t *slot)
{
    return resolve_input(compiler, without_at(name), slot);
}

static bool
compile_group(struct compiler *c)
{
    struct ft_step *step = c->step;
    for (struct ft_args list = step->words; ft_args_left(&list); step->key_count++) {
        struct ft_text name = ft_args_next(&list);
        uint32_t slot;
        if (!ft_text_begins(name, FT_TEXT("@")))
            return ft_fail(c->work,
                "Bad arguments for GROUPBY: Unknown property `%.*s`. Did you mean `@%.*s`?",
                FT_SHOW(name), FT_SHOW(name));
        if (!resolve_argument(c, name, &slot) || !add_group_slot(c, without_at(name)))
            return false;
    }
    struct ft_scope scope = {.resolve = resolve_argument, .arg = c};
    for (uint32_t i = 0; i < step->reducer_count; i++)
        if (!ft_reducer_compile(&step->reducers[i], &scope, c->work) ||
            !add_group_slot(c, step->reducers[i].alias))
            return false;
    c->frame = &step->frame;
    return true;
}

/* How many of the sorted rows can reach the reply. */
static uint64_t
rows_to_keep(const struct ft_plan *plan, const struct ft_step *sort)
{
    const struct ft_step *next = sort + 1, *end = plan->steps + plan->step_count;
    uint64_t most = sort->limit ? sort->limit : UINT64_MAX;
    if (next < end && next->kind == FT_LIMIT)
        return next->offset + next->limit < most ? next->offset + next->limit : most;
    while (next < end && next->kind != FT_LIMIT && next->kind != FT_GROUP && next->kind != FT_SORT)
        next++;
    return next == end && !sort->limit ? SORTED_ROWS : most;
}

static bool
compile_sort(struct compiler *c)
{
    struct ft_step *step = c->step;
    struct ft_args list = step->words;
    if (!(step->keys = ft_alloc(c->work, list.count, sizeof *step->keys)))
        return false;
    while (ft_args_left(&list)) {
        struct ft_sort_key *key = &step->keys[step->key_count++];
        struct ft_text name = ft_args_next(&list);
        if (!ft_text_begins(name, FT_TEXT("@")) && !c->plan->fusion)
            return ft_fail(c->work, "MISSING ASC or DESC after sort field (%.*s)", FT_SHOW(name));
        if (!resolve_argument(c, name, &key->slot))
            return false;
        key->descending = !ft_args_take(&list, "ASC") && ft_args_take(&list, "DESC");
    }
    step->limit = rows_to_keep(c->plan, step);
    return true;
}

bool
ft_plan_compile(struct ft_plan *plan, struct ft_work *w)
{
    static bool (*const compile[])(struct compiler *) = {[FT_LOAD] = compile_load,
        [FT_APPLY] = compile_expression,
        [FT_FILTER] = compile_expression,
        [FT_GROUP] = compile_group,
        [FT_SORT] = compile_sort,
        [FT_LIMIT] = NULL};
    struct compiler c = {.plan = plan, .frame = &plan->frame, .work = w};
    for (uint32_t i = 0; i < plan->step_count; i++) {
        c.step = &plan->steps[i];
        if (compile[c.step->kind] && !compile[c.step->kind](&c))
            return false;
    }
    if (!plan->load_all || !plan->query->schema->on_json)
        return true;
    struct ft_slot whole;
    return slot_of_property(&c, FT_TEXT("$"), true, &whole) &&
        ft_frame_add(&plan->frame, whole, w) != FT_NO_SLOT;
}
