/* ft_phonetic.h - a short code that words share if they sound alike, for PHONETIC fields.
 *
 * Source: L. Philips, "The Double Metaphone Search Algorithm", C/C++ Users Journal, June 2000.
 * As in RediSearch, only the primary code is used, and all languages have the same rules.
 * Codes are stored in segments, so a change of a rule needs a new FT_SEGMENT_FORMAT.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_PHONETIC_H
#define KVSTASH_SEARCH_BASE_FT_PHONETIC_H

#include "search/base/ft_work.h"

#define FT_PHONETIC_MAX 4u      /* bytes of a code */
#define FT_PHONETIC_WORD_MIN 3u /* bytes; shorter words of a document are not indexed by sound */
#define FT_PHONETIC_STEPS 64u   /* the cost of one code, for ft_step */

/* Writes the code of a folded word to `code`, and returns it. Accents are ignored. The code of a
 * word without Latin letters is empty. */
struct ft_text ft_phonetic_code(struct ft_text word, char code[FT_PHONETIC_MAX]);

#endif
