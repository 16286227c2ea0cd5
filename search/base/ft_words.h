/* ft_words.h - how text becomes words: separators, folded case, and stems.
 *
 * White space and ASCII punctuation but `_` separate words; a backslash makes the next character
 * a letter. Bytes that are no UTF-8 stay as they are.
 *
 * Source: RediSearch's documentation of tokenization; Snowball for stems. Process: each one has its
 * own stemmers, and a cache of their results.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_WORDS_H
#define KVSTASH_SEARCH_BASE_FT_WORDS_H

#include "search/base/ft_chinese.h"

#define FT_WORD_MAX 4096u /* bytes; longer words and tags are cut */

/* The languages that the code names. */
enum { FT_ENGLISH, FT_TURKISH, FT_CHINESE };

/* What an index or a language adds to the above. `rules` are a set of these. */
enum ft_word_rule {
    FT_DOTLESS_I = 1,     /* the small letter of I is the Turkish one without a dot */
    FT_UNICODE_WORDS = 2, /* all spaces and punctuation separate, and accents are composed (NFC) */
    FT_CHINESE_WORDS = 4, /* with FT_UNICODE_WORDS: a dictionary splits runs of Han characters */
};

/* By their numbers, in lower case; NULL ends them. */
extern const char *const ft_language_names[];
/* False: no language has this name. */
bool ft_language_find(struct ft_text name, unsigned *language);

bool ft_is_separator(char c);
/* Takes the next word off *rest, as it is written. False: there is none. */
bool ft_word_next(struct ft_text *rest, struct ft_text *written);

/* Splits text by rules. The caller sets the first four fields; one of the texts may be empty. */
struct ft_words {
    struct ft_text run; /* comes first, and is not split at ASCII separators */
    struct ft_text rest;
    unsigned rules;
    struct ft_work *work;
    uint32_t han_at, han_count; /* the Chinese words with which `run` begins */
    uint16_t han_lengths[FT_HAN_RUN_MAX];
};
/* Takes the next word, as it is written. False: there is none, or the work has stopped. */
bool ft_words_next(struct ft_words *words, struct ft_text *written);
/* The written word without its backslashes, and folded. Returns the length. */
size_t ft_word_normalize(struct ft_text written, unsigned rules, char word[FT_WORD_MAX]);
/* Both in one, and faster. *len is the word's length. */
bool ft_words_take(struct ft_words *words, char word[FT_WORD_MAX], size_t *len);
/* Replaces *text by a copy without the backslashes in front of punctuation and blanks. */
bool ft_unescape(struct ft_text *text, struct ft_work *w);

/* These write the form that all cases of a text share, as far as it fits, and return its length.
 * Words get Unicode's full case folding, in which a sharp s is "ss". Tags get the simple one,
 * letter for letter, because they are often identifiers and FT.TAGVALS shows them. */
size_t ft_word_fold(struct ft_text text, unsigned rules, char word[FT_WORD_MAX]);
size_t ft_tag_fold(struct ft_text text, char tag[FT_WORD_MAX]);
/* Replaces *word by its ft_word_fold, in the work's memory. */
bool ft_keep_folded(struct ft_work *w, unsigned rules, struct ft_text *word);
/* Replaces a folded text by a copy for a reply, in which Greek words end with a final sigma. */
bool ft_keep_unfolded(struct ft_work *w, struct ft_text *text);

/* Writes the text in lower case, as far as it fits. Returns the length. */
size_t ft_lower(struct ft_text text, char *to, size_t room);
/* Replaces *text by a copy in lower or upper case, in the work's memory. */
bool ft_keep_lower(struct ft_work *w, struct ft_text *text);
bool ft_keep_upper(struct ft_work *w, struct ft_text *text);
/* Takes the first character off a text that has one. A byte that is no UTF-8 is a character of
 * its own, with a number below 0. */
int32_t ft_character_next(struct ft_text *rest);

/* The stem of a folded word: at most FT_WORD_MAX bytes, good until the next call. */
bool ft_stem(unsigned language, struct ft_text word, struct ft_text *stem, struct ft_work *w);
/* Brings what ft_stem knows of the word into the processor's cache. */
void ft_stem_prefetch(unsigned language, struct ft_text word);

/* A number that changes when the libraries may give other words: from their build ids, and from the
 * stems of some samples in this language, which also cover a library that is linked statically. */
bool ft_words_fingerprint(unsigned language, uint32_t *fingerprint, struct ft_work *w);

#endif
