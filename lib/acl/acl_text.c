/* acl_text.c - see acl_text.h. */
#include "lib/acl/acl_text.h"

#include <limits.h>
#include <string.h>

const char *const acl_text_flags[ACL_USER_FLAGS] = {
    "on", "off", "nopass", "skip-sanitize-payload", "sanitize-payload"};

/* Appends a word, with a blank before it unless it is the first one after `begin`. */
static void
put_word(struct buf *out, size_t begin, const char *head, const char *text, size_t len)
{
    if (out->len > begin)
        buf_append(out, " ", 1);
    buf_append_str(out, head);
    buf_append(out, text, len);
}

static void
put_word_str(struct buf *out, size_t begin, const char *head, const char *text)
{
    put_word(out, begin, head, text, strlen(text));
}

/* ---- commands -------------------------------------------------------------------------------- */

/* `left` has the commands that still need a rule; `written` is what the rules so far allow. */
struct summary {
    const struct acl_selector *of;
    bool adds; /* the rules begin with -@all */
    struct acl_set left, written;
};

/* The category that gets the fewest commands wrong, and among those covers most of the remaining
 * ones; -1: none gets more right than wrong. */
static int
best_category(const struct summary *t, uint64_t used)
{
    int best = -1;
    unsigned least = UINT_MAX, most = 0;
    for (unsigned i = 0; i < ACL_CATEGORIES; i++) {
        unsigned right = 0, wrong = 0;
        for (unsigned c = 0; c < acl_commands_count() && !(used >> i & 1); c++) {
            if (!(acl_commands_at(c)->categories >> i & 1))
                continue;
            if (acl_set_has(&t->left, c) == t->adds)
                right++;
            else
                wrong++;
        }
        if (right <= wrong || wrong > least || (wrong == least && right <= most))
            continue;
        best = (int)i;
        least = wrong;
        most = right;
    }
    return best;
}

static void
put_categories(struct buf *out, size_t begin, struct summary *t)
{
    uint64_t used = 0;
    for (int i; (i = best_category(t, used)) >= 0; used |= 1ull << i) {
        put_word_str(out, begin, t->adds ? "+@" : "-@", acl_category_name((unsigned)i));
        acl_commands_put_all(&t->written, 1ull << i, t->adds);
        acl_commands_put_all(&t->left, 1ull << i, !t->adds);
    }
}

static void
put_first_arguments(struct buf *out, size_t begin, const struct acl_selector *s, unsigned command)
{
    for (unsigned i = 0; i < s->firsts.n; i++) {
        const struct acl_item *first = s->firsts.at[i];
        if (first->what != command)
            continue;
        put_word_str(out, begin, "+", acl_commands_at(command)->name);
        buf_append(out, "|", 1);
        buf_append(out, first->text, first->len);
    }
}

void
acl_text_commands_given(struct buf *out, const struct acl_selector *s)
{
    size_t begin = out->len;
    put_word_str(out, begin, acl_set_has(&s->commands, ACL_COMMANDS_FUTURE) ? "+" : "-", "@all");
    for (unsigned i = 0; i < s->rules.n; i++) {
        const struct acl_item *rule = s->rules.at[i];
        put_word(out, begin, rule->what ? "+" : "-", rule->text, rule->len);
    }
}

void
acl_text_commands_summary(struct buf *out, const struct acl_selector *s)
{
    size_t begin = out->len;
    bool adds = !acl_set_has(&s->commands, ACL_COMMANDS_FUTURE);
    struct summary t = {.of = s, .adds = adds, .left = s->commands};
    memset(&t.written, adds ? 0 : 0xFF, sizeof t.written);
    put_word_str(out, begin, adds ? "-" : "+", "@all");
    put_categories(out, begin, &t);
    for (unsigned i = 0; i < acl_commands_count(); i++) {
        bool allowed = acl_set_has(&s->commands, i);
        if (allowed != acl_set_has(&t.written, i)) {
            put_word_str(out, begin, allowed ? "+" : "-", acl_commands_at(i)->name);
            acl_commands_put(&t.written, i, allowed);
        }
        if (!allowed)
            put_first_arguments(out, begin, s, i);
    }
}

/* ---- the rest -------------------------------------------------------------------------------- */

void
acl_text_keys(struct buf *out, const struct acl_selector *s)
{
    static const char *const heads[] = {
        [ACL_KEY_READ] = "%R~", [ACL_KEY_WRITE] = "%W~", [ACL_KEY_READ | ACL_KEY_WRITE] = "~"};
    size_t begin = out->len;
    if (s->flags & ACL_ALL_KEYS)
        buf_append_str(out, "~*");
    for (unsigned i = 0; i < s->keys.n; i++)
        put_word(out, begin, heads[s->keys.at[i]->what], s->keys.at[i]->text, s->keys.at[i]->len);
}

void
acl_text_channels(struct buf *out, const struct acl_selector *s)
{
    size_t begin = out->len;
    if (s->flags & ACL_ALL_CHANNELS)
        buf_append_str(out, "&*");
    for (unsigned i = 0; i < s->channels.n; i++)
        put_word(out, begin, "&", s->channels.at[i]->text, s->channels.at[i]->len);
}

void
acl_text_databases(struct buf *out, const struct acl_selector *s)
{
    if (s->flags & ACL_ALL_DATABASES)
        buf_append_str(out, "alldbs");
    for (unsigned i = 0; i < s->databases.n; i++)
        buf_printf(out, "%s%s", i ? "," : "db=", s->databases.at[i]->text);
}

static void
put_selector(struct buf *out, const struct acl_selector *s, acl_text_fn *style)
{
    size_t begin = out->len;
    acl_text_keys(out, s);
    if (out->len > begin)
        buf_append(out, " ", 1);
    if (!(s->flags & ACL_ALL_CHANNELS))
        buf_append_str(out, s->channels.n ? "resetchannels " : "resetchannels");
    acl_text_channels(out, s);
    if (!(s->flags & ACL_ALL_DATABASES)) { /* alldbs is the default, and older servers lack it */
        buf_append_str(out, s->databases.n ? " " : " resetdbs");
        acl_text_databases(out, s);
    }
    buf_append(out, " ", 1);
    style(out, s);
}

void
acl_text_user(struct buf *out, const struct acl_user *u, acl_text_fn *style)
{
    for (unsigned i = 0; i < ACL_USER_FLAGS; i++)
        if (u->flags >> i & 1)
            buf_printf(out, "%s ", acl_text_flags[i]);
    for (unsigned i = 0; i < u->passwords.n; i++)
        buf_printf(out, "#%s ", u->passwords.at[i]->text);
    put_selector(out, &u->selector[0], style);
    for (unsigned i = 1; i < u->selectors; i++) {
        buf_append_str(out, " (");
        put_selector(out, &u->selector[i], style);
        buf_append_str(out, ")");
    }
}

void
acl_text_line(struct buf *out, const struct acl_user *u)
{
    buf_append_str(out, "user ");
    buf_append(out, u->name, u->name_len);
    buf_append_str(out, " ");
    acl_text_user(out, u, acl_text_commands_given);
}
