/* change_rule.c - reads and checks the rules of change-stream (see change_rule.h). */
#include "runtime/config/change_rule.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/xassert.h"
#include "runtime/config/event_class.h"
#include "shm/shm_layout.h"

enum { STREAM, DB, PATTERN, CLASSES, MAXLEN, WORDS };
_Static_assert(PARAM_ARGS_MAX >= 2 * WORDS * CHANGE_RULES_MAX,
    "a source may repeat all rules of an earlier one");

/* Does the word survive a round trip through a configuration file without quoting? */
static bool
is_plain_word(const struct param_arg *word)
{
    for (size_t i = 0; i < word->len; i++) {
        const unsigned char c = (unsigned char)word->data[i];
        if (c <= ' ' || c == 0x7F || c == '"' || c == '\'')
            return false;
    }
    return word->len > 0;
}

static bool
read_classes(const struct param_arg *word, struct change_rule *to)
{
    for (size_t i = 0; i < word->len; i++) {
        int64_t classes = 0;
        if (word->data[i] == 'v')
            to->has_values = true;
        else if (!events_parse(&word->data[i], 1, &classes) || (classes & ~KEYSPACE_ALL))
            return false;
        to->classes |= (uint32_t)classes;
    }
    return to->classes != 0;
}

/* Returns what is wrong, or NULL. */
static const char *
read_rule(const struct param_arg word[WORDS], struct change_rule *to)
{
    int64_t db, length;
    *to = (struct change_rule){.stream = word[STREAM], .pattern = word[PATTERN]};
    if (!is_plain_word(&word[STREAM]))
        return "STREAM must be a key name without blanks, quotes or control characters";
    if (!decimal_read(word[DB].data, word[DB].len, &db) || db < 0 || db >= SHM_DATABASES_MAX)
        return "DB must be the number of a database";
    if (!is_plain_word(&word[PATTERN]))
        return "PATTERN must have no blanks, quotes or control characters; write ? for each";
    if (!read_classes(&word[CLASSES], to))
        return "CLASSES must be one or more letters of Ag$lshzxetda, and may add v for values";
    if (!decimal_read(word[MAXLEN].data, word[MAXLEN].len, &length) || length < 1)
        return "MAXLEN must be a number of entries, at least 1";
    to->db = (unsigned)db;
    to->max_length = (uint64_t)length;
    return NULL;
}

/* Do the words at argv[at] repeat an earlier rule? */
static bool
repeats_rule(const struct param_arg *argv, int at)
{
    for (int earlier = 0; earlier < at; earlier += WORDS) {
        const struct param_arg *a = &argv[earlier], *b = &argv[at];
        int i = 0;
        while (i < WORDS && a[i].len == b[i].len && memcmp(a[i].data, b[i].data, a[i].len) == 0)
            i++;
        if (i == WORDS)
            return true;
    }
    return false;
}

/* Appends a rule to the *len bytes of the text. False: it does not fit. */
static bool
write_rule(const struct param_arg word[WORDS], char text[PARAM_TEXT_MAX], size_t *len)
{
    for (int i = 0; i < WORDS; i++) {
        if (*len + (*len > 0) + word[i].len >= PARAM_TEXT_MAX)
            return false;
        if (*len > 0)
            text[(*len)++] = ' ';
        memcpy(text + *len, word[i].data, word[i].len);
        *len += word[i].len;
        text[*len] = '\0';
    }
    return true;
}

const char *
change_rule_check(int argc, const struct param_arg *argv, struct param_value *v)
{
    size_t len = 0;
    unsigned rules = 0;
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    if (argc % WORDS != 0)
        return "each rule takes five words, STREAM DB PATTERN CLASSES MAXLEN, such as "
               "ended 0 session:* xv 100000";
    for (int i = 0; i < argc; i += WORDS) {
        struct change_rule rule;
        const char *wrong = read_rule(&argv[i], &rule);
        if (wrong)
            return wrong;
        if (repeats_rule(argv, i))
            continue;
        if (++rules > CHANGE_RULES_MAX || !write_rule(&argv[i], v->text, &len))
            return "there can be at most 8 rules, in at most 1023 bytes";
    }
    return NULL;
}

void
change_rule_read(const char *text, struct change_rules *to)
{
    for (to->n = 0; *text; to->n++) {
        struct param_arg word[WORDS];
        for (int i = 0; i < WORDS; i++) {
            word[i] = (struct param_arg){text, strcspn(text, " ")};
            text += word[i].len + (text[word[i].len] == ' ');
        }
        xassert(to->n < CHANGE_RULES_MAX);
        const char *wrong = read_rule(word, &to->at[to->n]);
        xassert(!wrong);
    }
}

bool
change_rule_fits(const char *text, unsigned databases, bool is_cluster, char error[PARAM_ERROR_MAX])
{
    struct change_rules rules;
    change_rule_read(text, &rules);
    if (is_cluster && rules.n > 0) {
        snprintf(error, PARAM_ERROR_MAX,
            "a cluster cannot have a change stream, because the stream and the changed keys lie "
            "on different nodes: use a single server or a group, or remove the rules");
        return false;
    }
    for (unsigned i = 0; i < rules.n; i++) {
        if (rules.at[i].db < databases)
            continue;
        snprintf(error, PARAM_ERROR_MAX,
            "there is no database %u: name one from 0 to %u, or raise the parameter databases",
            rules.at[i].db, databases - 1);
        return false;
    }
    return true;
}
