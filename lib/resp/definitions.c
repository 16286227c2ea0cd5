/* definitions.c - see definitions.h. */
#include "lib/resp/definitions.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/resp/resp_write.h"

enum verb { CREATE, ALTER, SYNUPDATE, DROPINDEX, ALIASADD, ALIASUPDATE, ALIASDEL, VERBS };

static const struct {
    const char *name;
    size_t words; /* 0: any number */
} verbs[VERBS] = {{"FT.CREATE", 0}, {"FT.ALTER", 0}, {"FT.SYNUPDATE", 0}, {"FT.DROPINDEX", 2},
    {"FT.ALIASADD", 3}, {"FT.ALIASUPDATE", 3}, {"FT.ALIASDEL", 2}};

struct text {
    const char *bytes;
    size_t len;
};

struct command {
    enum verb verb;
    struct text whole, name; /* the latter of its alias, or else of its index */
    struct text index;
    bool is_shared; /* definitions_changes: both catalogs have it, and it stays */
};

/* Commands sorted by name; those of one name keep their order. */
struct sorted {
    struct command *all;
    size_t count;
};

/* ---- reading ---- */

static int
compare_texts(struct text a, struct text b)
{
    return a.len != b.len ? (a.len < b.len ? -1 : 1) : memcmp(a.bytes, b.bytes, a.len);
}

static bool
read_length(struct text *rest, char mark, size_t *number)
{
    size_t at = 1;
    if (rest->len == 0 || rest->bytes[0] != mark)
        return false;
    for (*number = 0; at < rest->len && at < 10 && (unsigned)(rest->bytes[at] - '0') <= 9; at++)
        *number = *number * 10 + (size_t)(rest->bytes[at] - '0');
    if (at == 1 || rest->len - at < 2 || memcmp(rest->bytes + at, "\r\n", 2) != 0)
        return false;
    *rest = (struct text){rest->bytes + at + 2, rest->len - at - 2};
    return true;
}

static bool
read_command(struct text *rest, struct command *c)
{
    const char *first = rest->bytes;
    struct text words[3] = {{"", 0}, {"", 0}, {"", 0}};
    size_t count, len;
    if (!read_length(rest, '*', &count) || count < 2)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!read_length(rest, '$', &len) || len + 2 > rest->len)
            return false;
        if (i < 3)
            words[i] = (struct text){rest->bytes, len};
        *rest = (struct text){rest->bytes + len + 2, rest->len - len - 2};
    }
    *c = (struct command){.whole = {first, (size_t)(rest->bytes - first)}, .name = words[1]};
    while (c->verb < VERBS &&
        compare_texts(words[0], (struct text){verbs[c->verb].name, strlen(verbs[c->verb].name)}))
        c->verb++;
    c->index = words[c->verb >= ALIASADD ? 2 : 1];
    return c->verb < VERBS && (verbs[c->verb].words == 0 || verbs[c->verb].words == count);
}

static struct text
text_of(const struct buf *b)
{
    return (struct text){b->data, b->len};
}

size_t
definitions_first(const char *text, size_t len)
{
    struct command c;
    return read_command(&(struct text){text, len}, &c) ? c.whole.len : 0;
}

uint64_t
definitions_digest(const char *text, size_t len)
{
    struct text rest = {text, len};
    uint64_t digest = 0;
    for (struct command c; read_command(&rest, &c);)
        digest += crc64(0, c.whole.bytes, c.whole.len);
    return digest;
}

static int
compare_names(const struct command *a, const struct command *b)
{
    return compare_texts(a->name, b->name) ?: (a->verb >= ALIASADD) - (b->verb >= ALIASADD);
}

static int
compare_commands(const void *p, const void *q)
{
    const struct command *a = p, *b = q;
    return compare_names(a, b)
        ?: (a->whole.bytes > b->whole.bytes) - (a->whole.bytes < b->whole.bytes);
}

/* The caller frees `all`. */
static struct sorted
sort_commands(const struct buf *catalog, struct buf *out)
{
    struct text rest = text_of(catalog);
    struct buf all = {0};
    for (struct command c; read_command(&rest, &c);)
        buf_append(&all, &c, sizeof c);
    out->failed |= buf_failed(&all);
    const struct sorted s = {(void *)all.data, all.len / sizeof *s.all};
    if (s.count > 0)
        qsort(s.all, s.count, sizeof *s.all, compare_commands);
    return s;
}

/* The commands of the index or the alias with this name, as the verb says. */
static struct sorted
find_name(struct sorted s, enum verb verb, struct text name)
{
    const struct command key = {.verb = verb, .name = name};
    size_t low = 0, count = 0;
    for (size_t high = s.count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (compare_names(&s.all[middle], &key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    while (low + count < s.count && compare_names(&s.all[low + count], &key) == 0)
        count++;
    return (struct sorted){count ? s.all + low : NULL, count};
}

/* ---- writing ---- */

static void
write_names(struct buf *to, enum verb verb, const struct command *c)
{
    struct resp_out out = {.buf = to, .version = 2};
    resp_out_array(&out, verbs[verb].words);
    resp_out_bulk_str(&out, verbs[verb].name);
    resp_out_bulk(&out, c->name.bytes, c->name.len);
    if (verbs[verb].words == 3)
        resp_out_bulk(&out, c->index.bytes, c->index.len);
}

void
definitions_apply(const struct buf *catalog, const struct buf *change, struct buf *out)
{
    struct text rest = text_of(change);
    struct command new;
    if (!read_command(&rest, &new))
        new = (struct command){.whole = {"", 0}};
    rest = text_of(catalog);
    for (struct command c; read_command(&rest, &c);) {
        const bool goes = new.verb == DROPINDEX ? compare_texts(c.index, new.index) == 0
                                                : new.verb >= ALIASADD && !compare_names(&c, &new);
        if (!goes)
            buf_append(out, c.whole.bytes, c.whole.len);
    }
    if (new.verb == ALIASADD || new.verb == ALIASUPDATE)
        write_names(out, ALIASADD, &new);
    else if (new.verb < DROPINDEX)
        buf_append(out, new.whole.bytes, new.whole.len);
}

static bool
is_name_used(struct sorted s, struct text name)
{
    return find_name(s, CREATE, name).count > 0 || find_name(s, ALIASADD, name).count > 0;
}

void
definitions_lacking(const struct buf *catalog, const struct buf *other, struct buf *out)
{
    const struct sorted known = sort_commands(catalog, out);
    struct text rest = text_of(other);
    for (struct command c; read_command(&rest, &c);)
        if (!is_name_used(known, c.index) && !is_name_used(known, c.name))
            buf_append(out, c.whole.bytes, c.whole.len);
    free(known.all);
}

/* Marks them if the old commands of a name are the beginning of its new ones. */
static bool
mark_shared(struct sorted old, struct sorted new)
{
    for (size_t i = 0; i < old.count; i++)
        if (i >= new.count || compare_texts(old.all[i].whole, new.all[i].whole) != 0)
            return false;
    for (size_t i = 0; i < old.count; i++)
        old.all[i].is_shared = new.all[i].is_shared = true;
    return true;
}

static void
write_removals(struct sorted old, struct sorted new, struct buf *out)
{
    for (size_t i = 0; i < old.count; i++) {
        const struct command *c = &old.all[i];
        if (c->verb == CREATE &&
            !mark_shared(find_name(old, CREATE, c->name), find_name(new, CREATE, c->name)))
            write_names(out, DROPINDEX, c);
    }
    for (size_t i = 0; i < old.count; i++) {
        struct command *c = &old.all[i];
        if (c->verb != ALIASADD)
            continue;
        const struct sorted index = find_name(old, CREATE, c->index);
        const struct sorted wanted = find_name(new, ALIASADD, c->name);
        /* Dropping an index drops its aliases, and FT.ALIASUPDATE moves an alias without a gap. */
        if (index.count > 0 && index.all->is_shared &&
            !mark_shared((struct sorted){c, 1}, wanted) && wanted.count == 0)
            write_names(out, ALIASDEL, c);
    }
}

void
definitions_changes(const struct buf *from, const struct buf *to, struct buf *out)
{
    const struct sorted old = sort_commands(from, out), new = sort_commands(to, out);
    struct text rest = text_of(to);
    write_removals(old, new, out);
    for (struct command c; new.count > 0 && read_command(&rest, &c);) {
        const struct command *found = bsearch(&c, new.all, new.count, sizeof c, compare_commands);
        if (found && found->is_shared)
            continue;
        if (c.verb == ALIASADD)
            write_names(out, ALIASUPDATE, &c);
        else
            buf_append(out, c.whole.bytes, c.whole.len);
    }
    free(old.all);
    free(new.all);
}
