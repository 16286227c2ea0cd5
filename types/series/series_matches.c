/* series_matches.c - see series_matches.h. */
#include "types/series/series_matches.h"

#include <stdlib.h>

#include "runtime/acl/acl_permit.h"
#include "types/series/series_index.h"
#include "types/series/series_links.h"

struct finder {
    struct cmd *c;
    const struct series_query *q;
    enum series_wanted wanted;
    struct buf matches; /* struct series_match */
    struct buf *store;
};

static bool
may_read(const struct cmd *c, struct series_text name)
{
    const struct acl_keys key = {.name = name.bytes, .len = name.len, .rights = ACL_KEY_READ};
    return acl_permit_keys(c, &key);
}

/* A series_index_fn. */
static bool
copy_match(void *arg, struct series_key *key)
{
    struct finder *f = arg;
    struct cmd *c = f->c;
    struct series_match m = {.name = series_key_name(&key->ref), .texts_at = f->store->len};
    if (f->wanted != SERIES_WANT_NAMES && !may_read(c, m.name)) {
        if (f->wanted == SERIES_WANT_LABELS)
            return true;
        acl_permit_log_key(c, m.name.bytes, m.name.len);
        cmd_error(c,
            "NOPERM TSDB: current user doesn't have read permission to one or more keys that "
            "match the specified filter");
        return false;
    }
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
    bool ok = (!q->filters_from ||
                  series_filters_read(c, q->filters_from, q->filters_to, &filters)) &&
        series_index_search(c, &filters, copy_match, &f);
    series_filters_free(&filters);
    matches->all = (struct series_match *)(void *)f.matches.data;
    if (!ok)
        return false;
    size_t n = f.matches.len / sizeof *matches->all;
    const char *texts = matches->store.data ? matches->store.data : "";
    for (size_t i = 0; i < n; i++) { /* the store has its final place now */
        struct series_match *m = &matches->all[i];
        m->name.bytes = texts + m->texts_at;
        m->labels.bytes = m->name.bytes + m->name.len;
    }
    matches->count = series_sort_unique(c, matches->all, n, sizeof *matches->all);
    return true;
}

void
series_matches_free(struct series_matches *matches)
{
    free(matches->all);
    buf_destroy(&matches->store);
}
