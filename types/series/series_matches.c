/* series_matches.c - see series_matches.h. */
#include "types/series/series_matches.h"

#include <stdlib.h>

#include "runtime/acl/acl_permit.h"
#include "runtime/exec/fanout.h"
#include "types/series/series_fanout.h"
#include "types/series/series_index.h"
#include "types/series/series_links.h"

struct finder {
    struct cmd *c;
    const struct series_query *q;
    enum series_wanted wanted;
    struct buf matches; /* struct series_match */
    struct buf *store;
};

bool
series_matches_permit(struct cmd *c, enum series_wanted wanted, struct series_text name)
{
    const struct acl_keys key = {.name = name.bytes, .len = name.len, .rights = ACL_KEY_READ};
    if (wanted == SERIES_WANT_NAMES || acl_permit_keys(c, &key))
        return true;
    if (wanted == SERIES_WANT_LABELS)
        return false;
    acl_permit_log_key(c, name.bytes, name.len);
    cmd_error(c,
        "NOPERM TSDB: current user doesn't have read permission to one or more keys that "
        "match the specified filter");
    return false;
}

/* A series_index_fn. */
static bool
copy_match(void *arg, struct series_key *key)
{
    struct finder *f = arg;
    struct cmd *c = f->c;
    struct series_match m = {.name = series_key_name(&key->ref), .texts_at = f->store->len};
    const struct fanout_part *part = fanout_part(c);
    if (part && !fanout_of(c)->covers(part, m.name.bytes, m.name.len))
        return true;
    if (!part && !series_matches_permit(c, f->wanted, m.name))
        return f->wanted == SERIES_WANT_LABELS;
    buf_append(f->store, m.name.bytes, m.name.len);
    if (f->wanted == SERIES_WANT_LABELS || f->q->with_labels || f->q->selected_from ||
        f->q->group_by) {
        m.labels = series_meta(&key->series).labels;
        buf_append(f->store, m.labels.bytes, m.labels.len);
    }
    if (f->wanted == SERIES_WANT_EXCERPTS &&
        !series_excerpt_take(c, key, f->q, f->store, &m.excerpt))
        return false;
    if (f->wanted == SERIES_WANT_NEWEST &&
        !(f->q->latest && series_links_latest(c, key, &m.newest)) &&
        !series_newest(&key->series, &m.newest))
        m.newest.time = SAMPLE_NO_TIME;
    buf_append(&f->matches, &m, sizeof m);
    return series_has_memory(c, &f->matches) && series_has_memory(c, f->store);
}

bool
series_matches_find(struct cmd *c, const struct series_query *q, enum series_wanted wanted,
    struct series_matches *matches)
{
    struct finder f = {.c = c, .q = q, .wanted = wanted, .store = &matches->store};
    struct series_filters filters = {0};
    *matches = (struct series_matches){0};
    const bool gathers = series_fanout_coordinates(c);
    bool ok = (!q->filters_from ||
                  series_filters_read(c, q->filters_from, q->filters_to, &filters)) &&
        (gathers || series_index_search(c, &filters, copy_match, &f));
    series_filters_free(&filters);
    matches->all = (struct series_match *)(void *)f.matches.data;
    if (!ok)
        return false;
    if (gathers)
        return series_fanout_gather(c, q, wanted, matches);
    size_t n = f.matches.len / sizeof *matches->all;
    const char *texts = matches->store.data ? matches->store.data : "";
    for (size_t i = 0; i < n; i++) { /* the store has its final place now */
        struct series_match *m = &matches->all[i];
        m->name.bytes = texts + m->texts_at;
        m->labels.bytes = m->name.bytes + m->name.len;
    }
    matches->count = series_sort_unique(c, matches->all, n, sizeof *matches->all);
    if (fanout_part(c))
        series_fanout_pack(c, q, wanted, matches);
    return !fanout_part(c);
}

void
series_matches_free(struct cmd *c, struct series_matches *matches)
{
    fanout_end(c);
    free(matches->all);
    buf_destroy(&matches->store);
}
