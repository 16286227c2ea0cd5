/* move_series.c - see move_series.h. */
#include "cli/move/move_series.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/transfer/import_request.h"

#define PAGE_SAMPLES 10000u
#define TOLERANCE 1e-12

bool
move_series_ask_rules(
    struct move_side *s, unsigned shard, const struct set_key *key, bool *has_rule)
{
    struct link *link = move_side_link(s, shard);
    if (!move_side_tell(s, shard, RESTORE_WORDS("ASKING")))
        return false;
    struct resp_value *info = link_command(
        link, 2, (struct resp_arg[]){import_text("TS.INFO"), key->name});
    if (!info)
        return move_fail_as(s->fault, link->error);
    *has_rule = info->type == RESP_ERROR;
    for (size_t i = 0; i + 1 < info->count; i += 2) {
        const char *name = info->child[i].text ? info->child[i].text : "";
        *has_rule |= strcmp(name, "rules") == 0 && info->child[i + 1].count > 0;
        *has_rule |= strcmp(name, "sourceKey") == 0 && info->child[i + 1].text;
    }
    resp_value_destroy(info);
    return true;
}

/* The caller destroys the reply, which may be an error. */
static struct resp_value *
ask_page(struct move_side *s, unsigned shard, const struct set_key *key, int64_t from_ms)
{
    struct link *link = move_side_link(s, shard);
    char db[24], from[24], count[24];
    snprintf(db, sizeof db, "%" PRIu64, key->db);
    snprintf(from, sizeof from, "%" PRId64, from_ms);
    snprintf(count, sizeof count, "%u", PAGE_SAMPLES);
    if (!move_side_tell(s, shard, RESTORE_WORDS("SELECT", db)))
        return NULL;
    struct resp_value *page = link_command(link, 6,
        (struct resp_arg[]){import_text("TS.RANGE"), key->name, import_text(from), import_text("+"),
            import_text("COUNT"), import_text(count)});
    if (!page)
        move_fail_as(s->fault, link->error);
    return page;
}

static bool
is_same_sample(const struct resp_value *a, const struct resp_value *b)
{
    if (a->count != 2 || b->count != 2 || !a->child[1].text || !b->child[1].text ||
        a->child[0].integer != b->child[0].integer)
        return false;
    const double x = strtod(a->child[1].text, NULL), y = strtod(b->child[1].text, NULL);
    return x == y || (isnan(x) && isnan(y)) || fabs(x - y) <= TOLERANCE * fmin(fabs(x), fabs(y));
}

static bool
is_same_page(const struct resp_value *a, const struct resp_value *b)
{
    bool is_same = a->type == RESP_ARRAY && b->type == RESP_ARRAY && a->count == b->count;
    for (size_t i = 0; is_same && i < a->count; i++)
        is_same = is_same_sample(&a->child[i], &b->child[i]);
    return is_same;
}

bool
move_series_compare(struct move_side *from, unsigned from_shard, struct move_side *to,
    unsigned to_shard, const struct set_key *key, bool *are_same)
{
    bool ok, has_more;
    int64_t last_ms = -1;
    do {
        struct resp_value *ours = ask_page(from, from_shard, key, last_ms + 1);
        struct resp_value *theirs = ours ? ask_page(to, to_shard, key, last_ms + 1) : NULL;
        ok = theirs != NULL;
        *are_same = ok && is_same_page(ours, theirs);
        has_more = *are_same && ours->count == PAGE_SAMPLES;
        last_ms = has_more ? ours->child[PAGE_SAMPLES - 1].child[0].integer : last_ms;
        resp_value_destroy(ours);
        resp_value_destroy(theirs);
    } while (has_more && last_ms < INT64_MAX);
    return ok;
}
