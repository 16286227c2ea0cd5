/* acl_file.c - see acl_file.h. */
#include "lib/acl/acl_file.h"

#include <stdlib.h>
#include <string.h>

#include "lib/acl/acl_names.h"
#include "lib/acl/acl_rules.h"

/* A line, with its file and number. */
struct line {
    const char *text;
    size_t len;
    const char *file;
    unsigned number;
};

static bool
is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static void
trim_line(struct line *l)
{
    while (l->len > 0 && is_blank(l->text[l->len - 1]))
        l->len--;
    while (l->len > 0 && is_blank(l->text[0])) {
        l->text++;
        l->len--;
    }
}

/* Splits the line at blanks. The caller frees the result; NULL: no memory. */
static struct acl_rule *
split_words(const struct line *l, int *n)
{
    size_t most = 1;
    for (size_t i = 0; i < l->len; i++)
        most += is_blank(l->text[i]);
    struct acl_rule *words = calloc(most, sizeof *words);
    *n = 0;
    for (size_t at = 0, end; words && at < l->len; at = end + 1) {
        for (end = at; end < l->len && !is_blank(l->text[end]);)
            end++;
        if (end > at)
            words[(*n)++] = (struct acl_rule){l->text + at, end - at};
    }
    return words;
}

/* ---- a user ---------------------------------------------------------------------------------- */

/* Reports an unknown name with its rule. Any other wrong rule may be a password, so it reports that
 * once, without the text. */
static void
apply_user_rules(struct acl_file *f, struct acl_user *u, const struct line *l,
    const struct acl_rule *rules, int n, bool channels)
{
    bool reported = false;
    for (int i = 0; i < n; i++) {
        enum acl_wrong wrong = acl_rules_apply(u, rules[i].text, rules[i].len, channels);
        if (wrong == ACL_WRONG_NAME)
            buf_printf(&f->errors, "%s:%u: Error in applying operation '%.*s': %s. ", l->file,
                l->number, (int)rules[i].len, rules[i].text, acl_wrong_text(wrong));
        else if (wrong && !reported)
            buf_printf(&f->errors, "%s:%u: %s. ", l->file, l->number, acl_wrong_text(wrong));
        reported |= wrong && wrong != ACL_WRONG_NAME;
    }
}

static bool
add_user(struct acl_file *f, struct acl_user *u)
{
    struct acl_user *earlier = acl_program.is_lenient ? acl_file_find(f, u->name, u->name_len)
                                                      : NULL;
    if (earlier) {
        acl_user_copy(earlier, u);
        if (!earlier->failed)
            acl_user_free(u);
        return !earlier->failed;
    }
    if (f->n == f->room) {
        unsigned room = f->room ? f->room * 2 : 16;
        struct acl_user **more = realloc(f->user, room * sizeof(void *));
        if (!more)
            return false;
        f->user = more;
        f->room = room;
    }
    if (!acl_names_add(&f->by_name, u))
        return false;
    f->user[f->n++] = u;
    return true;
}

/* words: "user", the name, and the rules. */
static void
parse_user(struct acl_file *f, const struct line *l, struct acl_rule *words, int n, bool channels)
{
    struct buf joined;
    int open;
    size_t before = buf_pending(&f->errors);
    struct acl_user *u = acl_user_new(words[1].text, words[1].len, channels);
    buf_init(&joined);
    int rules = acl_rules_join(words + 2, n - 2, &joined, &open);
    if (rules == -1)
        buf_printf(
            &f->errors, "%s:%u: Unmatched parenthesis in selector definition.", l->file, l->number);
    else if (u)
        apply_user_rules(f, u, l, words + 2, rules, channels);
    if (u && f->partial && buf_pending(&f->errors) > before)
        acl_rules_apply(u, "reset", strlen("reset"), channels);
    if (!u || rules == -2 || !add_user(f, u)) {
        buf_append_str(&f->errors, "out of process memory. ");
        acl_user_free(u);
    }
    buf_destroy(&joined);
}

static void
parse_line(struct acl_file *f, const struct line *l, bool channels)
{
    int n;
    struct acl_rule *w = split_words(l, &n);
    if (!w)
        f->errors.failed = true;
    else if (n < 2 || w[0].len != 4 || memcmp(w[0].text, "user", 4) != 0)
        buf_printf(&f->errors, "%s:%u should start with user keyword followed by the username. ",
            l->file, l->number);
    else if (!acl_program.is_lenient && acl_file_find(f, w[1].text, w[1].len))
        buf_printf(&f->errors, "WARNING: Duplicate user '%.*s' found on line %u. ", (int)w[1].len,
            w[1].text, l->number);
    else if (!acl_program.is_lenient && acl_name_is_reserved(w[1].text, w[1].len))
        buf_printf(&f->errors, "%s:%u: " ACL_NAME_RESERVED ". ", l->file, l->number);
    else
        parse_user(f, l, w, n, channels);
    free(w);
}

/* ---- the text -------------------------------------------------------------------------------- */

/* The array owns the users, because a caller may have taken some from its end. */
static void
free_users(struct acl_file *f)
{
    hash_table_close(&f->by_name);
    while (f->n > 0)
        acl_user_free(f->user[--f->n]);
}

static void
read_lines(struct acl_file *f, const char *text, size_t n, const char *name, bool channels)
{
    buf_init(&f->errors);
    struct line l = {.file = name, .number = 1};
    for (size_t at = 0; at < n; at += l.len + 1, l.number++) {
        const char *end = memchr(text + at, '\n', n - at);
        l.text = text + at;
        l.len = end ? (size_t)(end - l.text) : n - at;
        struct line trimmed = l;
        trim_line(&trimmed);
        if (trimmed.len > 0 && trimmed.text[0] != '#')
            parse_line(f, &trimmed, channels);
    }
}

void
acl_file_read_known(struct acl_file *f, const char *text, size_t n, const char *name, bool channels)
{
    *f = (struct acl_file){.partial = true};
    read_lines(f, text, n, name, channels);
}

bool
acl_file_read(struct acl_file *f, const char *text, size_t n, const char *name, bool channels)
{
    *f = (struct acl_file){0};
    read_lines(f, text, n, name, channels);
    if (!buf_failed(&f->errors) && buf_pending(&f->errors) == 0)
        return true;
    free_users(f);
    return false;
}

struct acl_user *
acl_file_find(const struct acl_file *f, const char *name, size_t len)
{
    return acl_names_find(&f->by_name, name, len);
}

void
acl_file_close(struct acl_file *f)
{
    free_users(f);
    free(f->user);
    buf_destroy(&f->errors);
    *f = (struct acl_file){0};
}
