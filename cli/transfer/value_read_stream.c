/* value_read_stream.c - a stream out of a line of JSON (see value_json.h, value_read.h).
 *
 * RDB has a group's pending entries twice: all of them in order of their ids, then for each
 * consumer its own. JSON has them once, with the consumers.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/transfer/value_read.h"
#include "lib/format/rdb_stream_out.h"

#define ID_TEXT_MAX 48u

static bool
read_id(struct reading *g, struct json_part part, struct rdb_id *id)
{
    static const char wrong[] = "its stream has an invalid ID";
    char text[ID_TEXT_MAX], *end;
    if (part.n < 2 || part.at[0] != '"' || part.n > sizeof text)
        return reading_wrong(g, wrong);
    memcpy(text, part.at + 1, part.n - 2);
    text[part.n - 2] = '\0';
    if (*text < '0' || *text > '9')
        return reading_wrong(g, wrong);
    id->ms = strtoull(text, &end, 10);
    if (*end != '-' || end[1] < '0' || end[1] > '9')
        return reading_wrong(g, wrong);
    id->seq = strtoull(end + 1, &end, 10);
    return *end == '\0' || reading_wrong(g, wrong);
}

/* ---- entries --------------------------------------------------------------------------------- */

static uint64_t
count_words(const struct json_items *fields)
{
    return fields->object ? 2 * fields->count : fields->count;
}

/* The strings of an array, or names and values of an object, into r->words. */
static bool
take_words(struct reading *g, struct json_items fields)
{
    struct value_reader *r = g->r;
    struct json_part name, word;
    size_t n = 0, count = count_words(&fields);
    bool ok = true;
    if (count > r->words_cap) {
        struct resp_arg *more = realloc(r->words, count * sizeof *more);
        if (!more)
            return reading_wrong(g, "out of memory for its value");
        r->words = more;
        r->words_cap = count;
    }
    while (ok && json_next(&fields, &name, &word))
        ok = (!fields.object || reading_bytes(g, name, &r->words[n++])) &&
            reading_bytes(g, word, &r->words[n++]);
    return ok;
}

/* An entry is a pair of an id and the fields, or an object as other programs write it. */
static bool
open_entry(struct reading *g, struct json_part entry, struct rdb_id *id, struct json_items *fields)
{
    enum { ID, BODY, FIELDS, STREAM, NAMES };
    static const char *const names[] = {"id", "body", "fields", "stream"};
    struct json_part m[NAMES] = {0};
    struct json_items pair;
    if (json_open(&pair, entry, '[') && pair.count == 2)
        (void)(json_next(&pair, NULL, &m[ID]) && json_next(&pair, NULL, &m[BODY]));
    else if (!reading_members(g, entry, names, m, NAMES))
        m[ID].at = NULL;
    struct json_part inner = m[BODY].at ? m[BODY] : m[FIELDS];
    bool ok = m[ID].at && inner.at &&
        (json_open(fields, inner, '[') || json_open(fields, inner, '{')) && fields->count > 0 &&
        count_words(fields) % 2 == 0;
    return ok ? read_id(g, m[ID], id)
              : reading_wrong(g, "an entry of its stream has no id, or no fields with values");
}

static bool
read_entry(struct reading *g, struct rdb_stream_out *s, struct json_part entry)
{
    struct json_items fields;
    struct rdb_id id;
    return open_entry(g, entry, &id, &fields) && take_words(g, fields) &&
        (rdb_stream_out_entry(s, id, g->r->words, count_words(&fields) / 2) ||
            reading_wrong(g, "its stream IDs are not in ascending order"));
}

/* ---- groups ---------------------------------------------------------------------------------- */

struct pending {
    struct rdb_id id;
    int64_t delivered_ms, deliveries;
};

static int
by_id(const void *a, const void *b)
{
    const struct pending *x = a, *y = b;
    if (x->id.ms != y->id.ms)
        return x->id.ms < y->id.ms ? -1 : 1;
    return (x->id.seq > y->id.seq) - (x->id.seq < y->id.seq);
}

static bool
read_pending(struct reading *g, struct json_part part, struct pending *p)
{
    struct json_items three;
    struct json_part id, delivered, deliveries;
    bool are_three = json_open(&three, part, '[') && three.count == 3 &&
        json_next(&three, NULL, &id) && json_next(&three, NULL, &delivered) &&
        json_next(&three, NULL, &deliveries);
    if (!are_three || !json_int(delivered, &p->delivered_ms) ||
        !json_int(deliveries, &p->deliveries) || p->deliveries < 0)
        return reading_wrong(g, "a pending entry must have an ID, a time and a delivery count");
    return read_id(g, id, &p->id);
}

enum { NAME, SEEN, PENDING, CONSUMER_MEMBERS };
static const char *const consumer_names[] = {"name", "seen_ms", "pending"};

/* The members of a consumer, and its pending entries. */
static bool
open_consumer(struct reading *g, struct json_part part, struct json_part m[CONSUMER_MEMBERS],
    struct json_items *pending)
{
    return (reading_members(g, part, consumer_names, m, CONSUMER_MEMBERS) && m[PENDING].at &&
               json_open(pending, m[PENDING], '[')) ||
        reading_wrong(g, "'pending' of a consumer is missing, or is not an array");
}

/* The pending entries of a group's consumers, sorted. *all is the caller's, also after a failure. */
static bool
gather_pending(struct reading *g, struct json_items consumers, struct pending **all, size_t *count)
{
    struct json_part part, m[CONSUMER_MEMBERS];
    struct json_items pending;
    bool ok = true;
    while (ok && json_next(&consumers, NULL, &part) && (ok = open_consumer(g, part, m, &pending))) {
        struct pending *more = realloc(*all, (*count + pending.count + 1) * sizeof *more);
        if (!more)
            return reading_wrong(g, "out of memory for its value");
        *all = more;
        while (ok && json_next(&pending, NULL, &part))
            ok = read_pending(g, part, &more[(*count)++]);
    }
    if (ok && *count > 0)
        qsort(*all, *count, sizeof **all, by_id);
    return ok;
}

static bool
read_consumer(struct reading *g, struct rdb_stream_out *s, struct json_part part)
{
    struct json_part m[CONSUMER_MEMBERS];
    struct json_items pending;
    struct resp_arg name;
    struct pending p;
    int64_t seen_ms;
    if (!open_consumer(g, part, m, &pending))
        return false;
    if (!m[NAME].at || !reading_bytes(g, m[NAME], &name))
        return reading_wrong(g, "a consumer has no name");
    if (!m[SEEN].at || !json_int(m[SEEN], &seen_ms))
        return reading_wrong(g, "'seen_ms' of a consumer is missing, or is not a whole number");
    rdb_stream_out_consumer(s, &name, seen_ms, pending.count);
    while (json_next(&pending, NULL, &part)) {
        if (!read_pending(g, part, &p))
            return false;
        rdb_stream_out_id(s, p.id);
    }
    return true;
}

struct group {
    struct resp_arg name;
    struct rdb_id last;
    int64_t entries_read;
    struct json_items consumers;
};

static bool
open_group(struct reading *g, struct json_part part, struct group *group)
{
    enum { GROUP_NAME, LAST, READ, CONSUMERS, MEMBERS };
    static const char *const names[] = {"name", "last_id", "entries_read", "consumers"};
    struct json_part m[MEMBERS];
    if (!reading_members(g, part, names, m, MEMBERS) || !m[GROUP_NAME].at || !m[CONSUMERS].at ||
        !reading_bytes(g, m[GROUP_NAME], &group->name) ||
        !json_open(&group->consumers, m[CONSUMERS], '['))
        return reading_wrong(g, "a group has no name or no consumers");
    if (!m[READ].at || !json_int(m[READ], &group->entries_read))
        return reading_wrong(g, "'entries_read' of a group is missing, or is not a whole number");
    return m[LAST].at ? read_id(g, m[LAST], &group->last)
                      : reading_wrong(g, "'last_id' of a group is missing");
}

static bool
put_group(struct reading *g, struct rdb_stream_out *s, const struct group *group,
    const struct pending *all, size_t count)
{
    struct json_items consumers = group->consumers;
    struct json_part consumer;
    bool ok = true;
    rdb_stream_out_group(s, &group->name, group->last, group->entries_read, count);
    for (size_t i = 0; i < count; i++)
        rdb_stream_out_pending(s, all[i].id, all[i].delivered_ms, (uint64_t)all[i].deliveries);
    rdb_stream_out_consumers(s, consumers.count);
    while (ok && json_next(&consumers, NULL, &consumer))
        ok = read_consumer(g, s, consumer);
    return ok;
}

static bool
read_group(struct reading *g, struct rdb_stream_out *s, struct json_part part)
{
    struct group group;
    struct pending *all = NULL;
    size_t count = 0;
    bool ok = open_group(g, part, &group) && gather_pending(g, group.consumers, &all, &count) &&
        put_group(g, s, &group, all, count);
    free(all);
    return ok;
}

/* ---- the stream ------------------------------------------------------------------------------ */

enum { ENTRIES, GROUPS, LENGTH, ADDED, LAST_ID, FIRST_ID, DELETED_ID, STREAM_MEMBERS };
static const char *const stream_names[] = {
    "entries", "groups", "length", "entries_added", "last_id", "first_id", "max_deleted_id"};

static bool
open_stream(struct reading *g, struct json_part value, struct json_part m[STREAM_MEMBERS],
    struct json_items *entries, struct json_items *groups)
{
    if (!reading_members(g, value, stream_names, m, STREAM_MEMBERS))
        return reading_wrong(g, "its value is not an object");
    for (unsigned i = 0; i < STREAM_MEMBERS; i++)
        if (!m[i].at) {
            snprintf(g->error, VALUE_ERROR_MAX, "'%s' is missing in its value", stream_names[i]);
            return false;
        }
    return (json_open(entries, m[ENTRIES], '[') && json_open(groups, m[GROUPS], '[')) ||
        reading_wrong(g, "'entries' or 'groups' of its stream is not an array");
}

static bool
read_about(
    struct reading *g, const struct json_part m[STREAM_MEMBERS], struct rdb_stream_about *about)
{
    int64_t length, added;
    if (!json_int(m[LENGTH], &length) || !json_int(m[ADDED], &added) || length < 0 || added < 0)
        return reading_wrong(g, "a counter of its stream is not a non-negative integer");
    about->length = (uint64_t)length;
    about->added = (uint64_t)added;
    return read_id(g, m[LAST_ID], &about->last) && read_id(g, m[FIRST_ID], &about->first) &&
        read_id(g, m[DELETED_ID], &about->deleted);
}

/* What the entries themselves tell, if there is nothing else. */
static bool
read_entries_about(struct reading *g, struct json_items entries, struct rdb_stream_about *about)
{
    struct json_part entry;
    struct json_items fields;
    *about = (struct rdb_stream_about){.length = entries.count, .added = entries.count};
    for (bool first = true; json_next(&entries, NULL, &entry); first = false) {
        if (!open_entry(g, entry, &about->last, &fields))
            return false;
        about->first = first ? about->last : about->first;
    }
    return true;
}

static bool
put_stream(struct reading *g, struct rdb_stream_out *s, const struct rdb_stream_about *about,
    struct json_items entries, struct json_items groups)
{
    struct json_part part;
    bool ok = true;
    while (ok && json_next(&entries, NULL, &part))
        ok = read_entry(g, s, part);
    if (ok && s->length != about->length)
        ok = reading_wrong(g, "the length of its stream does not match the number of its entries");
    if (ok)
        rdb_stream_out_entries_end(s, about, groups.count);
    while (ok && json_next(&groups, NULL, &part))
        ok = read_group(g, s, part);
    return ok && (!buf_failed(&s->out) || reading_wrong(g, "out of memory for its value"));
}

bool
reading_stream(struct reading *g, struct json_part value)
{
    struct json_part m[STREAM_MEMBERS];
    struct json_items entries, groups = {0};
    struct rdb_stream_about about;
    struct rdb_stream_out s;
    bool alone = json_open(&entries, value, '['); /* as other programs write them */
    if (alone ? !read_entries_about(g, entries, &about)
              : !open_stream(g, value, m, &entries, &groups) || !read_about(g, m, &about))
        return false;
    g->form = RDB_FORM_STREAM_LISTPACKS_2;
    rdb_stream_out_init(&s);
    bool ok = put_stream(g, &s, &about, entries, groups);
    if (ok)
        buf_append(g->out, buf_head(&s.out), buf_pending(&s.out));
    rdb_stream_out_free(&s);
    return ok;
}
