/* ft_pattern.c - prefixes, suffixes, wildcards and fuzzy words (see ft_pattern.h). */
#include "search/query/ft_pattern.h"

/* Only the last star is ever tried again, so the time is bounded by pattern times text. */
static bool
matches_wildcard(struct ft_text pattern, struct ft_text text, uint64_t *steps)
{
    struct ft_text behind_star = {0}, text_at_star = {0};
    for (; text.len; ++*steps) {
        bool agrees = false;
        if (pattern.len) {
            int32_t wanted = ft_character_next(&pattern);
            if (wanted == '*') {
                behind_star = pattern;
                text_at_star = text;
                continue;
            }
            bool any = wanted == '?';
            if (wanted == '\\' && pattern.len)
                wanted = ft_character_next(&pattern);
            agrees = ft_character_next(&text) == wanted || any;
        }
        if (agrees)
            continue;
        if (!behind_star.bytes)
            return false;
        ft_character_next(&text_at_star);
        pattern = behind_star;
        text = text_at_star;
    }
    while (pattern.len && *pattern.bytes == '*')
        ft_character_next(&pattern);
    return !pattern.len;
}

/* After their common beginning, one edit has to mend the first difference. With at most four
 * edits that gives at most 121 calls. */
static bool
within_edits(struct ft_text a, struct ft_text b, unsigned edits, uint64_t *steps)
{
    for (;; ++*steps) {
        struct ft_text a_rest = a, b_rest = b;
        int32_t x = a.len ? ft_character_next(&a_rest) : INT32_MIN;
        int32_t y = b.len ? ft_character_next(&b_rest) : INT32_MIN;
        if (x != y)
            return edits &&
                (within_edits(a_rest, b_rest, edits - 1, steps) ||
                    (a.len && b.len &&
                        (within_edits(a_rest, b, edits - 1, steps) ||
                            within_edits(a, b_rest, edits - 1, steps))));
        if (!a.len)
            return true;
        a = a_rest;
        b = b_rest;
    }
}

bool
ft_pattern_matches(const struct ft_node *node, struct ft_text text, uint64_t *steps)
{
    struct ft_text sought = node->text;
    *steps += 1 + text.len / 16;
    switch (node->form) {
    case FT_EXACT:
        return ft_text_equal(text, sought);
    case FT_PREFIX:
        return ft_text_begins(text, sought);
    case FT_SUFFIX:
        return text.len >= sought.len &&
            memcmp(text.bytes + text.len - sought.len, sought.bytes, sought.len) == 0;
    case FT_INFIX:
        return memmem(text.bytes, text.len, sought.bytes, sought.len) != NULL;
    case FT_WILDCARD:
        return matches_wildcard(sought, text, steps);
    default:
        return text.len && within_edits(sought, text, node->edits, steps);
    }
}

struct ft_text
ft_pattern_prefix(const struct ft_node *node)
{
    struct ft_text prefix = {node->text.bytes, node->form <= FT_PREFIX ? node->text.len : 0};
    while (node->form == FT_WILDCARD && prefix.len < node->text.len &&
        !strchr("*?\\", prefix.bytes[prefix.len]))
        prefix.len++;
    return prefix;
}

bool
ft_pattern_is_void(const struct ft_query *q, const struct ft_node *node)
{
    return node->form >= FT_PREFIX && node->form <= FT_INFIX &&
        node->text.len < q->options.settings.prefix_min;
}
