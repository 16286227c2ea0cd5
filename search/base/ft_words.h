/* ft_words.h - how text becomes words: separators, lower case, and stems.
 *
 * White space and ASCII punctuation but `_` separate words; a backslash makes the next character
 * a letter. Bytes that are no UTF-8 stay as they are.
 *
 * Source: RediSearch's documentation of tokenization; Snowball for stems. Process: each one has its
 * own stemmers, and a cache of their results.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_WORDS_H
#define KVSTASH_SEARCH_BASE_FT_WORDS_H

#include "search/base/ft_work.h"

#define FT_WORD_MAX 4096u /* bytes; longer words and tags are cut */
#define FT_ENGLISH 0u

/* By their numbers, in lower case; NULL ends them. */
extern const char *const ft_language_names[];
/* False: no language has this name. */
bool ft_language_find(struct ft_text name, unsigned *language);
/* The same for a word of a command, with an error. */
bool ft_language_read(struct ft_text name, unsigned *language, struct ft_work *w);

bool ft_is_separator(char c);
/* Takes the next word off *rest, as it is written. False: there is none. */
bool ft_word_next(struct ft_text *rest, struct ft_text *written);
/* The written word without its backslashes, in lower case. Returns the length. */
size_t ft_word_normalize(struct ft_text written, char word[FT_WORD_MAX]);
/* Both in one, and faster. *len is the word's length. */
bool ft_word_take(struct ft_text *rest, char word[FT_WORD_MAX], size_t *len);
/* Replaces *text by a copy without the backslashes in front of punctuation and blanks. */
bool ft_unescape(struct ft_text *text, struct ft_work *w);

/* Writes the text in lower case, as far as it fits. Returns the length. */
size_t ft_lower(struct ft_text text, char *to, size_t room);
/* Replaces *text by a copy in lower or upper case, in the work's memory. */
bool ft_keep_lower(struct ft_work *w, struct ft_text *text);
bool ft_keep_upper(struct ft_work *w, struct ft_text *text);
/* Takes the first character off a text that has one. A byte that is no UTF-8 is a character of
 * its own, with a number below 0. */
int32_t ft_character_next(struct ft_text *rest);

/* The stem of a word in lower case: at most FT_WORD_MAX bytes, good until the next call. */
bool ft_stem(unsigned language, struct ft_text word, struct ft_text *stem, struct ft_work *w);
/* Brings what ft_stem knows of the word into the processor's cache. */
void ft_stem_prefetch(unsigned language, struct ft_text word);

#endif
