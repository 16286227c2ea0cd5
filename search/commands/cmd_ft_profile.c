/* cmd_ft_profile.c - FT.PROFILE: the reply of a query, and where its time went.
 *
 * The names and the nesting are those of RediSearch 8, whose iterators are our query's clauses.
 *
 * Process: workers. Locks: those of the query. Crash: nothing is changed.
 */
#include "lib/base/clock.h"
#include "search/commands/cmd_ft.h"
#include "search/commands/search_call.h"
#include "search/query/ft_query.h"

static void
reply_milliseconds(struct resp_out *out, const char *name, int64_t time_ns)
{
    resp_out_simple(out, name);
    resp_out_double(out, (double)time_ns / 1e6);
}

/* The recursion is as deep as the query, which the parser has bounded. */
static void
reply_clause(struct resp_out *out, const struct ft_query *q, const struct ft_node *node)
{
    static const char *const types[] = {[FT_NODE_NOTHING] = "EMPTY",
        [FT_NODE_ALL] = "WILDCARD",
        [FT_NODE_WORD] = "TEXT",
        [FT_NODE_TAG] = "TAG",
        [FT_NODE_MISSING] = "MISSING",
        [FT_NODE_RANGE] = "NUMERIC",
        [FT_NODE_GEO] = "GEO",
        [FT_NODE_SHAPE] = "GEO-SHAPE",
        [FT_NODE_VECTOR] = "VECTOR",
        [FT_NODE_KEYS] = "ID-LIST",
        [FT_NODE_AND] = "INTERSECT",
        [FT_NODE_OR] = "UNION",
        [FT_NODE_NOT] = "NOT",
        [FT_NODE_OPTIONAL] = "OPTIONAL"};
    const bool has_term = node->kind == FT_NODE_WORD || node->kind == FT_NODE_TAG;
    resp_out_map(out, 3u + has_term + (node->child_count > 0));
    resp_out_simple(out, "Type");
    resp_out_simple(out, types[node->kind]);
    if (has_term) {
        resp_out_simple(out, "Term");
        search_call_reply_word(out, node->text);
    }
    reply_milliseconds(out, "Time", q->costs[node->number].time_ns);
    resp_out_simple(out, "Number of reading operations");
    resp_out_int(out, (int64_t)q->costs[node->number].documents);
    if (node->kind == FT_NODE_NOT || node->kind == FT_NODE_OPTIONAL) {
        resp_out_simple(out, "Child iterator");
    } else if (node->child_count > 0) {
        resp_out_simple(out, "Child iterators");
        resp_out_array(out, node->child_count);
    }
    for (uint32_t i = 0; i < node->child_count; i++)
        reply_clause(out, q, node->children[i]);
}

static void
reply_profile(struct resp_out *out, const struct ft_profile *p, int64_t began_ns)
{
    resp_out_map(out, 2);
    resp_out_simple(out, "Shards");
    resp_out_array(out, 1);
    resp_out_map(out, 4);
    reply_milliseconds(out, "Total profile time", clock_ns() - began_ns);
    reply_milliseconds(out, "Parsing time", p->parsed_ns - began_ns);
    resp_out_simple(out, "Iterators profile");
    reply_clause(out, p->query, p->query->root);
    resp_out_simple(out, "Result processors profile");
    resp_out_array(out, 0);
    resp_out_simple(out, "Coordinator");
    resp_out_map(out, 0);
}

/* Leaves the call with the words of the query. */
static bool
read_kind(struct search_call *call, bool *is_search)
{
    struct ft_args a = {call->words, call->word_count, 0, &call->work};
    if (ft_args_take(&a, "HYBRID"))
        return ft_fail_unsupported(a.work, "HYBRID in FT.PROFILE");
    *is_search = ft_args_take(&a, "SEARCH");
    if (!*is_search && !ft_args_take(&a, "AGGREGATE"))
        return ft_fail(a.work, "FT.PROFILE needs SEARCH or AGGREGATE after the index");
    ft_args_take(&a, "LIMITED"); /* the terms of a pattern are never listed */
    if (!ft_args_take(&a, "QUERY"))
        return ft_fail(a.work, "FT.PROFILE needs the word QUERY before the query");
    call->words += a.at;
    call->word_count -= a.at;
    return true;
}

static bool
profile_query(struct search_call *call)
{
    struct resp_out *out = call->cmd->out;
    const int64_t began_ns = clock_ns();
    bool is_search = false;
    call->profile = ft_alloc(&call->work, 1, sizeof *call->profile);
    if (!call->profile || !read_kind(call, &is_search))
        return false;
    if (out->version == 3) {
        resp_out_map(out, 2);
        resp_out_simple(out, "Results");
    } else {
        resp_out_array(out, 2);
    }
    if (!(is_search ? cmd_ft_search_answer : cmd_ft_aggregate_answer)(call))
        return false;
    if (out->version == 3)
        resp_out_simple(out, "Profile");
    reply_profile(out, call->profile, began_ns);
    return true;
}

void
cmd_ft_profile(struct cmd *c)
{
    search_call_run(
        c, &(struct search_target){.arg = 1, .missing = SEARCH_NO_SUCH_INDEX}, profile_query);
}
