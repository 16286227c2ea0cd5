/* ft_chinese.h - finds the words in Chinese text, which has no blanks between them.
 *
 * Source: ICU's word boundaries, with the dictionary that is compiled into its data library. So a
 * sealed process needs no file, and all processes share the dictionary's memory.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_CHINESE_H
#define KVSTASH_SEARCH_BASE_FT_CHINESE_H

#include "search/base/ft_work.h"

#define FT_HAN_RUN_MAX 64u /* characters that are split at once */

bool ft_chinese_is_han(int32_t character);
/* Splits 1 to FT_HAN_RUN_MAX Han characters, and gives the bytes of each word. Returns the number
 * of words; 0: the work has stopped. */
uint32_t ft_chinese_split(struct ft_text run, uint16_t lengths[FT_HAN_RUN_MAX], struct ft_work *w);
/* Changes with the dictionary. */
uint32_t ft_chinese_version(void);

#endif
