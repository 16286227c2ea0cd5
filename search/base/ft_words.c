/* ft_words.c - separators, folded case and stems (see ft_words.h). */
#include "search/base/ft_words.h"

#include <ctype.h>
#include <libstemmer.h>
#include <string.h>
#include <utf8proc.h>

#include "lib/base/build_id.h"

#define COMPOSED_MAX 256u /* bytes of a word; ordering its accents takes quadratic time */
#define CACHE_SLOTS 32768u
#define CACHED_MAX 30u /* bytes of a word or stem; a slot then fills one cache line */

const char *const ft_language_names[] = {"english", "turkish", "chinese", "arabic", "armenian",
    "basque", "catalan", "danish", "dutch", "finnish", "french", "german", "greek", "hindi",
    "hungarian", "indonesian", "irish", "italian", "lithuanian", "nepali", "norwegian",
    "portuguese", "romanian", "russian", "serbian", "spanish", "swedish", "tamil", "yiddish", NULL};
#define LANGUAGES (sizeof ft_language_names / sizeof *ft_language_names - 1)

bool
ft_language_find(struct ft_text name, unsigned *language)
{
    for (unsigned i = 0; i < LANGUAGES; i++) {
        if (ft_text_is(name, ft_language_names[i])) {
            *language = i;
            return true;
        }
    }
    return false;
}

/* ---- words ---- */

bool
ft_is_separator(char c)
{
    static const bool separators[256] = {['\t' ... '\r'] = true,
        [' ' ... '/'] = true,
        [':' ... '@'] = true,
        ['['] = true,
        [']'] = true,
        ['^'] = true,
        ['`'] = true,
        ['{' ... '~'] = true};
    return separators[(unsigned char)c];
}

bool
ft_word_next(struct ft_text *rest, struct ft_text *written)
{
    size_t from = 0;
    while (from < rest->len && ft_is_separator(rest->bytes[from]))
        from++;
    if (from == rest->len)
        return false;
    size_t end = from;
    while (end < rest->len && !ft_is_separator(rest->bytes[end]))
        end += rest->bytes[end] == '\\' && end + 1 < rest->len ? 2 : 1;
    *written = (struct ft_text){rest->bytes + from, end - from};
    *rest = (struct ft_text){rest->bytes + end, rest->len - end};
    return true;
}

int32_t
ft_character_next(struct ft_text *rest)
{
    const uint8_t *bytes = (const uint8_t *)rest->bytes;
    int32_t character = *bytes;
    ssize_t len = character < 0x80 ? 1 : utf8proc_iterate(bytes, (ssize_t)rest->len, &character);
    if (len < 1) {
        character = -(int32_t)*bytes;
        len = 1;
    }
    rest->bytes += len;
    rest->len -= (size_t)len;
    return character;
}

static bool
is_unicode_separator(int32_t c)
{
    enum { NEXT_LINE = 0x85, ZERO_WIDTH_SPACE = 0x200b, BYTE_ORDER_MARK = 0xfeff };
    if (c < 0x80)
        return false;
    const utf8proc_category_t category = utf8proc_category(c);
    return (category >= UTF8PROC_CATEGORY_PC && category <= UTF8PROC_CATEGORY_PO) ||
        (category >= UTF8PROC_CATEGORY_ZS && category <= UTF8PROC_CATEGORY_ZP) || c == NEXT_LINE ||
        c == ZERO_WIDTH_SPACE || c == BYTE_ORDER_MARK;
}

/* Chinese text has full-width forms of ASCII's characters. */
static int32_t
narrow_character(int32_t c)
{
    enum { WIDE_FIRST = 0xff01, WIDE_LAST = 0xff5e };
    return c >= WIDE_FIRST && c <= WIDE_LAST ? c - WIDE_FIRST + '!' : c;
}

/* A currency sign, or a full-width sign: no blank sets these apart from a number. */
static bool
is_chinese_separator(int32_t c)
{
    const int32_t narrow = narrow_character(c);
    return c >= 0x80 &&
        (narrow < 0x80 ? !isalnum(narrow) : utf8proc_category(c) == UTF8PROC_CATEGORY_SC);
}

enum character_class { LETTER, SEPARATOR, HAN };

/* Takes a character off *rest, with the backslash that may stand before it. */
static enum character_class
take_class(struct ft_text *rest, unsigned rules)
{
    const int32_t c = ft_character_next(rest);
    if (c == '\\' && rest->len)
        ft_character_next(rest);
    if (is_unicode_separator(c) || (rules & FT_CHINESE_WORDS && is_chinese_separator(c)))
        return SEPARATOR;
    return rules & FT_CHINESE_WORDS && ft_chinese_is_han(c) ? HAN : LETTER;
}

/* Measures the characters of one class with which the run begins. Han characters are split. */
static enum character_class
measure_piece(struct ft_words *words, size_t *len)
{
    struct ft_text rest = words->run;
    const enum character_class class = take_class(&rest, words->rules);
    const size_t most = class == HAN ? FT_HAN_RUN_MAX : SIZE_MAX;
    size_t count = 1;
    for (struct ft_text ahead = rest; count < most && ahead.len && ft_step(words->work, 1) &&
         take_class(&ahead, words->rules) == class;
         count++)
        rest = ahead;
    *len = words->run.len - rest.len;
    if (class == HAN) {
        words->han_at = 0;
        words->han_count = ft_chinese_split(
            (struct ft_text){words->run.bytes, *len}, words->han_lengths, words->work);
        if (count == most) /* the last words may go on, so they are split again with what follows */
            words->han_count -= words->han_count / 4;
    }
    return class;
}

bool
ft_words_next(struct ft_words *words, struct ft_text *written)
{
    struct ft_text *run = &words->run;
    while (ft_step(words->work, 1) && !words->work->stop &&
        (run->len || ft_word_next(&words->rest, run))) {
        enum character_class class = LETTER;
        size_t len = run->len;
        if (words->han_at < words->han_count)
            len = words->han_lengths[words->han_at++];
        else if (words->rules & FT_UNICODE_WORDS)
            class = measure_piece(words, &len);
        if (class == HAN)
            continue;
        *written = (struct ft_text){run->bytes, len};
        *run = (struct ft_text){run->bytes + len, run->len - len};
        if (class == LETTER)
            return true;
    }
    return false;
}

/* ---- case ---- */

/* Appends a character of ft_character_next to the *n bytes at `to`. False: it does not fit. */
static bool
put_character(int32_t character, char *to, size_t *n, size_t room)
{
    uint8_t bytes[4] = {(uint8_t)-character};
    const size_t len = character < 0 ? 1 : (size_t)utf8proc_encode_char(character, bytes);
    if (len > room - *n)
        return false;
    memcpy(to + *n, bytes, len);
    *n += len;
    return true;
}

static size_t
change_case(struct ft_text text, int32_t (*change)(int32_t), char *to, size_t room)
{
    size_t n = 0;
    while (text.len) {
        const int32_t character = ft_character_next(&text);
        if (!put_character(character < 0 ? character : change(character), to, &n, room))
            break;
    }
    return n;
}

size_t
ft_lower(struct ft_text text, char *to, size_t room)
{
    size_t n = 0;
    for (; n < text.len && n < room; n++) {
        unsigned char c = (unsigned char)text.bytes[n];
        if (c >= 0x80) {
            struct ft_text rest = {text.bytes + n, text.len - n};
            return n + change_case(rest, utf8proc_tolower, to + n, room - n);
        }
        to[n] = (char)(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
    }
    return n;
}

static bool
keep_in_case(struct ft_work *w, struct ft_text *text, int32_t (*change)(int32_t))
{
    size_t room = text->len + text->len / 2; /* some letters of 2 bytes change into 3 */
    char *copy = ft_alloc_raw(w, room + 1, 1);
    if (!copy)
        return false;
    *text = (struct ft_text){copy, change_case(*text, change, copy, room)};
    copy[text->len] = 0;
    return ft_step(w, text->len);
}

bool
ft_keep_lower(struct ft_work *w, struct ft_text *text)
{
    return keep_in_case(w, text, utf8proc_tolower);
}

bool
ft_keep_upper(struct ft_work *w, struct ft_text *text)
{
    return keep_in_case(w, text, utf8proc_toupper);
}

enum { FOLDED_MAX = 3, SMALL_DOTLESS_I = 0x131, SMALL_SIGMA = 0x3c3, FINAL_SIGMA = 0x3c2 };

/* Returns how many characters it becomes. A letter is not taken apart into a base and an accent:
 * stemmers would not know it, and a capital I with a dot would not match "i". */
static size_t
fold_character(int32_t c, bool is_full, int32_t to[FOLDED_MAX])
{
    const ssize_t n = c < 0 ? 0
                            : utf8proc_decompose_char(c, to, FOLDED_MAX, UTF8PROC_CASEFOLD, NULL);
    if (n == 1 ||
        (is_full && n > 1 && n <= FOLDED_MAX && utf8proc_category(to[1]) != UTF8PROC_CATEGORY_MN))
        return (size_t)n;
    to[0] = c < 0 ? c : utf8proc_tolower(c);
    return 1;
}

static size_t
fold_text(struct ft_text text, unsigned rules, bool is_full, char to[FT_WORD_MAX])
{
    size_t n = 0;
    while (text.len && n < FT_WORD_MAX) {
        int32_t c = ft_character_next(&text), folded[FOLDED_MAX];
        if (rules & FT_CHINESE_WORDS && !is_chinese_separator(c))
            c = narrow_character(c);
        if (c == 'I' && rules & FT_DOTLESS_I)
            c = SMALL_DOTLESS_I;
        if (c >= 0 && c < 0x80) {
            to[n++] = (char)(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
            continue;
        }
        for (size_t i = 0, count = fold_character(c, is_full, folded); i < count; i++)
            if (!put_character(folded[i], to, &n, FT_WORD_MAX))
                return n;
    }
    return n;
}

size_t
ft_word_fold(struct ft_text text, unsigned rules, char word[FT_WORD_MAX])
{
    enum { ROOM = 2 * COMPOSED_MAX, NFC = UTF8PROC_STABLE | UTF8PROC_COMPOSE };
    int32_t composed[ROOM];
    if (rules & FT_UNICODE_WORDS && text.len <= COMPOSED_MAX) {
        ssize_t n = utf8proc_decompose(
            (const uint8_t *)text.bytes, (ssize_t)text.len, composed, ROOM, (utf8proc_option_t)NFC);
        n = n > 0 && n < ROOM ? utf8proc_reencode(composed, n, (utf8proc_option_t)NFC) : 0;
        if (n > 0) /* bytes that are no UTF-8 stay */
            text = (struct ft_text){(const char *)composed, (size_t)n};
    }
    return fold_text(text, rules, true, word);
}

size_t
ft_tag_fold(struct ft_text text, char tag[FT_WORD_MAX])
{
    return fold_text(text, 0, false, tag);
}

bool
ft_keep_folded(struct ft_work *w, unsigned rules, struct ft_text *word)
{
    char bytes[FT_WORD_MAX];
    struct ft_text folded = {bytes, ft_word_fold(*word, rules, bytes)};
    if (!ft_keep(w, &folded))
        return false;
    *word = folded;
    return ft_step(w, 1 + folded.len);
}

static bool
is_small_letter(int32_t c)
{
    return c > 0 && utf8proc_category(c) == UTF8PROC_CATEGORY_LL;
}

bool
ft_keep_unfolded(struct ft_work *w, struct ft_text *text)
{
    char *copy = ft_alloc(w, text->len + 1, 1);
    struct ft_text rest = *text;
    size_t n = 0;
    for (int32_t before = 0, c; copy && rest.len; before = c) {
        c = ft_character_next(&rest);
        struct ft_text ahead = rest;
        const bool is_final = c == SMALL_SIGMA && is_small_letter(before) &&
            !(ahead.len && is_small_letter(ft_character_next(&ahead)));
        put_character(is_final ? FINAL_SIGMA : c, copy, &n, text->len);
    }
    *text = (struct ft_text){copy, n};
    return copy && ft_step(w, n);
}

size_t
ft_word_normalize(struct ft_text written, unsigned rules, char word[FT_WORD_MAX])
{
    char plain[4 * FT_WORD_MAX]; /* each character gives the word at least one byte */
    size_t n = 0;
    if (!memchr(written.bytes, '\\', written.len))
        return ft_word_fold(written, rules, word);
    for (size_t i = 0; i < written.len && n < sizeof plain; i++) {
        i += written.bytes[i] == '\\';
        if (i < written.len)
            plain[n++] = written.bytes[i];
    }
    return n ? ft_word_fold((struct ft_text){plain, n}, rules, word) : 0;
}

/* Takes the next word if it has only ASCII letters and digits. */
static bool
take_plain_word(struct ft_text *rest, char word[FT_WORD_MAX], size_t *len)
{
    static const bool is_plain[256] = {
        ['0' ... '9'] = true, ['A' ... 'Z'] = true, ['a' ... 'z'] = true};
    const char *at = rest->bytes, *const end = at + rest->len;
    while (at < end && ft_is_separator(*at))
        at++;
    const size_t left = (size_t)(end - at), most = left < FT_WORD_MAX ? left : FT_WORD_MAX;
    size_t n = 0;
    for (; n < most && is_plain[(unsigned char)at[n]]; n++)
        word[n] = (char)(at[n] | 0x20); /* lower case; digits have this bit */
    if (n == left || ft_is_separator(at[n])) {
        *rest = (struct ft_text){at + n, left - n};
        *len = n;
        return n > 0;
    }
    return false;
}

bool
ft_words_take(struct ft_words *words, char word[FT_WORD_MAX], size_t *len)
{
    struct ft_text written;
    if (!words->run.len && !(words->rules & FT_DOTLESS_I) &&
        take_plain_word(&words->rest, word, len))
        return true;
    if (!ft_words_next(words, &written))
        return false;
    *len = ft_word_normalize(written, words->rules, word);
    return true;
}

bool
ft_unescape(struct ft_text *text, struct ft_work *w)
{
    if (!memchr(text->bytes, '\\', text->len))
        return true;
    const char *from = text->bytes;
    char *to = ft_alloc_raw(w, text->len, 1);
    size_t n = 0;
    for (size_t i = 0; to && i < text->len; i++) {
        i += from[i] == '\\' && i + 1 < text->len &&
            (ispunct((unsigned char)from[i + 1]) || isspace((unsigned char)from[i + 1]));
        to[n++] = from[i];
    }
    *text = (struct ft_text){to, n};
    return to != NULL;
}

/* ---- stems ---- */

struct cached_stem {
    _Alignas(64) uint8_t language;
    uint8_t word_len, stem_len;
    char word[CACHED_MAX], stem[CACHED_MAX];
};

static bool
run_stemmer(unsigned language, struct ft_text word, struct ft_text *stem, struct ft_work *w)
{
    static struct sb_stemmer *stemmers[LANGUAGES];
    if (language == FT_CHINESE) {
        *stem = word;
        return true;
    }
    if (!stemmers[language])
        stemmers[language] = sb_stemmer_new(ft_language_names[language], "UTF_8");
    struct sb_stemmer *stemmer = stemmers[language];
    const sb_symbol *bytes = stemmer
        ? sb_stemmer_stem(stemmer, (const sb_symbol *)word.bytes, (int)word.len)
        : NULL;
    if (!bytes)
        return ft_fail_memory(w);
    size_t len = (size_t)sb_stemmer_length(stemmer);
    *stem = len && len <= FT_WORD_MAX ? (struct ft_text){(const char *)bytes, len} : word;
    return true;
}

static struct cached_stem *
slot_of_word(unsigned language, struct ft_text word)
{
    static struct cached_stem cache[CACHE_SLOTS];
    return &cache[ft_text_hash(word, language) % CACHE_SLOTS];
}

void
ft_stem_prefetch(unsigned language, struct ft_text word)
{
    __builtin_prefetch(slot_of_word(language, word));
}

bool
ft_stem(unsigned language, struct ft_text word, struct ft_text *stem, struct ft_work *w)
{
    struct cached_stem *slot = slot_of_word(language, word);
    if (slot->word_len == word.len && slot->language == language &&
        bytes_equal(slot->word, word.bytes, word.len)) {
        *stem = (struct ft_text){slot->stem, slot->stem_len};
        return true;
    }
    if (!ft_step(w, 64 + word.len) || !run_stemmer(language, word, stem, w))
        return false;
    if (word.len <= CACHED_MAX && stem->len <= CACHED_MAX) {
        slot->language = (uint8_t)language;
        slot->word_len = (uint8_t)word.len;
        slot->stem_len = (uint8_t)stem->len;
        memcpy(slot->word, word.bytes, word.len);
        memcpy(slot->stem, stem->bytes, stem->len);
    }
    return true;
}

bool
ft_words_fingerprint(unsigned language, uint32_t *fingerprint, struct ft_work *w)
{
    static const char *const samples[] = {"generously", "skies", "universities", "emergency",
        "added", "evening", "biologist", "lehrerinnen", "nationalement", "mogelijkheden"};
    const char *version = utf8proc_version();
    uint64_t hash = ft_text_hash((struct ft_text){version, strlen(version)},
        build_id_of_library("/libstemmer") ^ build_id_of_library("/libutf8proc"));
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        struct ft_text stem;
        if (!run_stemmer(language, (struct ft_text){samples[i], strlen(samples[i])}, &stem, w))
            return false;
        hash = ft_text_hash(stem, hash);
    }
    *fingerprint = (uint32_t)hash;
    return true;
}
