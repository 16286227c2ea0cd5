/* ft_phonetic.c - Double Metaphone as a table of rules (see ft_phonetic.h).
 *
 * The word is spelled as "^letters$". At each letter, the first of its rules that matches adds to
 * the code and consumes letters. A letter without a matching rule is silent.
 */
#include "search/base/ft_phonetic.h"

#include <utf8proc.h>

#include "search/base/ft_words.h"

#define LETTERS_MAX 64u /* later ones are ignored; a code is complete long before */
#define C_CEDILLA 0xe7

/* Hints at the origin of a word. */
enum {
    ANY = 0,
    GERMAN = 1,  /* it begins with "sch" */
    GAELIC = 2,  /* it begins with "mc" */
    WESTERN = 4, /* it has no "w", "k" or "cz" */
};

/* A pattern lists alternatives between bars; the empty one always matches. "V" is a vowel, "C" any
 * other letter, "." any letter, and "H" anything but "e" and "i". */
struct rule {
    const char *before, *after; /* patterns for what precedes and follows the letter */
    const char *code;
    uint8_t letters; /* that the rule consumes */
    uint8_t origin;  /* the hint that the word must have */
};

#define RULES(...) ((const struct rule[]){__VA_ARGS__, {0}})
#define VOWEL RULES({"^", "", "A", 1, ANY})
/* The last rules of a consonant, which sounds the same if one of the `silent` letters follows. */
/* clang-format off */
#define OTHERWISE(code, silent) {"", silent, code, 2, ANY}, {"", "", code, 1, ANY}

static const struct rule *const rules_by_letter['z' + 1] = {
    ['a'] = VOWEL, ['e'] = VOWEL, ['i'] = VOWEL, ['o'] = VOWEL, ['u'] = VOWEL, ['y'] = VOWEL,
    ['b'] = RULES(OTHERWISE("P", "b")),
    ['c'] = RULES(
        {"Ca", "hH", "K", 2, ANY},
        {"ba|ma", "her", "K", 2, ANY},
        {"^", "aesar", "S", 2, ANY},
        {"", "hia|ht|hs", "K", 2, ANY},
        {".", "hae", "K", 2, ANY},
        {"^", "hore", "X", 2, ANY},
        {"^", "harac|haris|hor|hym|hem", "K", 2, ANY},
        {"or", "hes|hid", "K", 2, ANY},
        {"ar", "hit", "K", 2, ANY},
        {"^|a|e|o|u", "hb|hf|hh|hl|hm|hn|hr|hv|hw|h$", "K", 2, ANY},
        {"", "h", "K", 2, GERMAN},
        {"", "h", "K", 2, GAELIC},
        {"", "h", "X", 2, ANY},
        {"wi", "z", "K", 1, ANY},
        {"", "e|i|y|z", "S", 2, ANY},
        {"", "cia", "X", 3, ANY},
        {"^m", "ce|ci", "K", 1, ANY},
        {"^m", "c", "K", 2, ANY},
        {"", "chu", "K", 2, ANY},
        {"^a", "ce|ch|ci", "KS", 3, ANY},
        {"u", "cee|ces", "KS", 3, ANY},
        {"", "ce|ch|ci", "X", 3, ANY},
        OTHERWISE("K", "c|g|k|q")),
    ['d'] = RULES(
        {"", "ge|gi|gy", "J", 3, ANY},
        {"", "g", "TK", 2, ANY},
        OTHERWISE("T", "d|t")),
    ['f'] = RULES(OTHERWISE("F", "f")),
    ['g'] = RULES(
        {"^", "hi", "J", 2, ANY},
        {"^|C", "h", "K", 2, ANY},
        {"i|b.|d.|h.|b..|d..|h..|b...|h...", "h", "", 2, ANY},
        {"c.u|g.u|l.u|r.u|t.u", "h", "F", 2, ANY},
        {"^", "n", "", 1, ANY},
        {"^V", "n", "KN", 2, ANY},
        {"", "ney", "KN", 2, ANY},
        {"", "n", "N", 2, WESTERN},
        {"", "n", "KN", 2, ANY},
        {"^", "eb|ei|el|ep|es|ey|ib|ie|il|in", "K", 2, ANY},
        {"", "e|i|y|g", "K", 2, GERMAN},
        {"^dan|^man|^ran|e|i", "er", "J", 2, ANY},
        {"e|i|o|r", "y", "J", 2, ANY},
        {"", "er|et|y", "K", 2, ANY},
        {"", "e|i", "J", 2, ANY},
        {"a|o", "gi", "J", 2, ANY},
        OTHERWISE("K", "g|h")),
    ['h'] = RULES({"^|V", "V", "H", 2, ANY}),
    ['j'] = RULES(
        {"^", "ose$", "H", 1, ANY},
        {"", "ose|$", "J", 1, ANY},
        {"k|l|s", "j", "", 2, ANY},
        {"k|l|s", "", "", 1, ANY},
        {".", "b|k|l|m|n|s|t|z", "", 1, ANY},
        OTHERWISE("J", "j")),
    ['k'] = RULES({"^", "n", "", 1, ANY}, OTHERWISE("K", "k")),
    ['l'] = RULES(OTHERWISE("L", "l")),
    ['m'] = RULES({"u", "b$|ber", "M", 2, ANY}, OTHERWISE("M", "m")),
    ['n'] = RULES(OTHERWISE("N", "n")),
    ['p'] = RULES(
        {"^", "n|s", "", 1, ANY},
        {"", "h", "F", 2, ANY},
        OTHERWISE("P", "b|p")),
    ['q'] = RULES(OTHERWISE("K", "q")),
    ['r'] = RULES(
        {"maie|meie", "$", "R", 1, ANY},
        {"ie", "$", "", 1, WESTERN},
        OTHERWISE("R", "r")),
    ['s'] = RULES(
        {"i|y", "l", "", 1, ANY},
        {"^", "ugar", "X", 1, ANY},
        {"", "heim|hoek|holm|holz", "S", 2, ANY},
        {"", "h", "X", 2, ANY},
        {"", "ched|chem|choo|chuy", "SK", 3, ANY},
        {"", "ch", "X", 3, ANY},
        {"", "ce|ci|cy", "S", 3, ANY},
        {"", "c", "SK", 3, ANY},
        {"ai|oi", "$", "", 1, ANY},
        OTHERWISE("S", "s|z")),
    ['t'] = RULES(
        {"", "ch|ia|ion", "X", 3, ANY},
        {"", "ham|hom", "T", 2, ANY},
        {"", "h|th", "T", 2, GERMAN},
        {"", "h|th", "0", 2, ANY},
        OTHERWISE("T", "d|t")),
    ['v'] = RULES(OTHERWISE("F", "v")),
    ['w'] = RULES(
        {".", "r", "R", 2, ANY},
        {"^", "icz|itz", "ATS", 4, ANY},
        {"^", "V|h", "A", 1, ANY},
        {"", "", "", 1, GERMAN},
        {"", "icz|itz", "TS", 4, ANY}),
    ['x'] = RULES(
        {"^", "", "S", 1, ANY},
        {"au|ou", "$", "", 1, ANY},
        OTHERWISE("KS", "c|x")),
    ['z'] = RULES({"", "h", "J", 2, ANY}, OTHERWISE("S", "z")),
};
/* clang-format on */

static bool
letter_matches(char wanted, char letter)
{
    if (wanted == 'H')
        return letter != 'e' && letter != 'i';
    if (wanted != 'V' && wanted != 'C' && wanted != '.')
        return wanted == letter;
    const bool is_vowel = strchr("aeiouy", letter) != NULL;
    return letter != '^' && letter != '$' && (wanted == '.' || is_vowel == (wanted == 'V'));
}

/* Does the text begin with one of the alternatives, or with `at_end` end with one? */
static bool
pattern_matches(const char *pattern, struct ft_text text, bool at_end)
{
    for (;;) {
        const size_t len = (size_t)(strchrnul(pattern, '|') - pattern);
        size_t same = 0;
        while (len <= text.len && same < len &&
            letter_matches(pattern[same], text.bytes[(at_end ? text.len - len : 0) + same]))
            same++;
        if (same == len || !pattern[len])
            return same == len;
        pattern += len + 1;
    }
}

static const struct rule *
find_rule(struct ft_text spelled, size_t at, unsigned origin)
{
    static const struct rule silent = {.code = "", .letters = 1};
    const struct ft_text before = {spelled.bytes, at};
    const struct ft_text after = {spelled.bytes + at + 1, spelled.len - at - 1};
    for (const struct rule *r = rules_by_letter[(uint8_t)spelled.bytes[at]]; r && r->code; r++)
        if (!(r->origin & ~origin) && pattern_matches(r->after, after, false) &&
            pattern_matches(r->before, before, true))
            return r;
    return &silent;
}

/* The character without its accents, or '_' if that is no Latin letter. */
static char
base_letter(int32_t character)
{
    int32_t parts[4] = {character == C_CEDILLA ? 's' : character};
    if (parts[0] >= 0x80)
        utf8proc_decompose_char(character, parts, 4, UTF8PROC_DECOMPOSE, &(int){0});
    return (char)(parts[0] >= 'a' && parts[0] <= 'z' ? parts[0] : '_');
}

struct ft_text
ft_phonetic_code(struct ft_text word, char code[FT_PHONETIC_MAX])
{
    char letters[LETTERS_MAX + sizeof "^$"] = "^";
    struct ft_text spelled = {letters, 1};
    while (word.len > 0 && spelled.len <= LETTERS_MAX)
        letters[spelled.len++] = base_letter(ft_character_next(&word));
    letters[spelled.len++] = '$';
    const unsigned origin = (ft_text_begins(spelled, FT_TEXT("^sch")) ? GERMAN : 0) |
        (ft_text_begins(spelled, FT_TEXT("^mc")) ? GAELIC : 0) |
        (strpbrk(letters, "wk") || strstr(letters, "cz") ? 0 : WESTERN);
    size_t len = 0;
    for (size_t at = 1; at < spelled.len && len < FT_PHONETIC_MAX;) {
        const struct rule *rule = find_rule(spelled, at, origin);
        for (const char *c = rule->code; *c && len < FT_PHONETIC_MAX; c++)
            code[len++] = *c;
        at += rule->letters;
    }
    return (struct ft_text){code, len};
}
