/* ft_suggestion.c - see ft_suggestion.h. */
#include "search/query/ft_suggestion.h"

#include <math.h>
#include <string.h>

#include "lib/base/real.h"
#include "search/base/ft_words.h"

#define WHOLE_WEIGHT 0x1p31 /* of an entry that was typed whole, so that it comes first */

bool
ft_suggestion_create(struct ft_suggestion *s, struct ft_text text, struct ft_work *w)
{
    *s = (struct ft_suggestion){.lower = text, .text = text, .payload = FT_TEXT("")};
    if (text.len > FT_WORD_MAX || memchr(text.bytes, 0, text.len))
        return ft_fail(w, "ERR a suggestion may have at most %u bytes, and no NUL", FT_WORD_MAX);
    return ft_keep_lower(w, &s->lower);
}

bool
ft_suggestion_write(
    const struct ft_suggestion *s, struct ft_text *entry, size_t *name_len, struct ft_work *w)
{
    char digits[REAL_CHARS];
    const struct ft_text parts[] = {
        s->lower, s->text, {digits, real_write(s->weight, digits)}, s->payload};
    *name_len = s->lower.len + s->text.len + 2;
    const size_t len = *name_len + parts[2].len + 1 + s->payload.len;
    char *to = ft_alloc(w, len + 1, 1);
    *entry = (struct ft_text){to, len};
    for (size_t i = 0; to && i < sizeof parts / sizeof *parts; to += parts[i++].len + 1)
        memcpy(to, parts[i].bytes, parts[i].len);
    return entry->bytes != NULL;
}

static bool
take_part(struct ft_text *rest, struct ft_text *part)
{
    const char *end = memchr(rest->bytes, 0, rest->len);
    if (!end)
        return false;
    *part = (struct ft_text){rest->bytes, (size_t)(end - rest->bytes)};
    *rest = (struct ft_text){end + 1, rest->len - part->len - 1};
    return true;
}

bool
ft_suggestion_read(struct ft_suggestion *s, struct ft_text entry)
{
    struct ft_text digits;
    s->payload = entry;
    return take_part(&s->payload, &s->lower) && take_part(&s->payload, &s->text) &&
        take_part(&s->payload, &digits) && real_read(digits.bytes, digits.len, &s->weight) &&
        isfinite(s->weight);
}

/* After their common beginning, the one edit has to mend the first difference. */
static bool
begins_after_an_edit(struct ft_text text, struct ft_text typed)
{
    while (text.len && typed.len) {
        const struct ft_text text_before = text, typed_before = typed;
        if (ft_character_next(&text) != ft_character_next(&typed))
            return ft_text_begins(text, typed) || ft_text_begins(text, typed_before) ||
                ft_text_begins(text_before, typed);
    }
    if (typed.len)
        ft_character_next(&typed);
    return !typed.len;
}

double
ft_suggestion_score(const struct ft_suggestion *s, struct ft_text typed_lower, bool fuzzy)
{
    const bool begins = ft_text_begins(s->lower, typed_lower);
    if (!begins && !(fuzzy && begins_after_an_edit(s->lower, typed_lower)))
        return NAN;
    const double untyped = fabs((double)s->lower.len - (double)typed_lower.len);
    const double weight = begins && untyped == 0 ? WHOLE_WEIGHT : s->weight;
    return (float)(weight * (begins ? 1 : exp(-2)) / sqrt(1 + untyped));
}
