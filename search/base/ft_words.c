/* ft_words.c - separators, lower case and stems (see ft_words.h). */
#include "search/base/ft_words.h"

#include <ctype.h>
#include <libstemmer.h>
#include <string.h>
#include <utf8proc.h>

#define CACHE_SLOTS 32768u
#define CACHED_MAX 30u /* bytes of a word or stem; a slot then fills one cache line */

const char *const ft_language_names[] = {"english", "arabic", "armenian", "basque", "catalan",
    "danish", "dutch", "finnish", "french", "german", "greek", "hindi", "hungarian", "indonesian",
    "irish", "italian", "lithuanian", "nepali", "norwegian", "portuguese", "romanian", "russian",
    "serbian", "spanish", "swedish", "tamil", "turkish", "yiddish", NULL};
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

bool
ft_language_read(struct ft_text name, unsigned *language, struct ft_work *w)
{
    if (ft_text_is(name, "chinese"))
        return ft_fail_unsupported(w, "LANGUAGE chinese");
    return ft_language_find(name, language) || ft_fail(w, "Invalid language");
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

static size_t
change_case(struct ft_text text, int32_t (*change)(int32_t), char *to, size_t room)
{
    size_t n = 0;
    while (text.len) {
        int32_t character = ft_character_next(&text);
        uint8_t bytes[4] = {(uint8_t)-character};
        size_t len = character < 0 ? 1 : (size_t)utf8proc_encode_char(change(character), bytes);
        if (len > room - n)
            break;
        memcpy(to + n, bytes, len);
        n += len;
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

size_t
ft_word_normalize(struct ft_text written, char word[FT_WORD_MAX])
{
    size_t n = 0;
    for (size_t from = 0, at = 0; from < written.len; from = at + 1, at += 2) {
        while (at < written.len && written.bytes[at] != '\\')
            at++;
        size_t end = at < written.len ? at : written.len;
        n += ft_lower(
            (struct ft_text){written.bytes + from, end - from}, word + n, FT_WORD_MAX - n);
    }
    return n;
}

bool
ft_word_take(struct ft_text *rest, char word[FT_WORD_MAX], size_t *len)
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
    struct ft_text written = {0};
    ft_word_next(rest, &written);
    *len = ft_word_normalize(written, word);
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
