/* ft_chinese_absent.c - ft_chinese.h in a build without ICU.
 *
 * Han characters count as letters. So a stored index keeps its Chinese documents, and queries of
 * its other fields find them. The parser refuses the words of a Chinese query.
 */
#include "lib/base/built.h"
#include "search/base/ft_chinese.h"

bool
ft_chinese_is_han(int32_t character)
{
    (void)character;
    return false;
}

uint32_t
ft_chinese_split(struct ft_text run, uint16_t lengths[FT_HAN_RUN_MAX], struct ft_work *w)
{
    (void)run, (void)lengths;
    ft_fail(w, BUILT_WITHOUT_ICU);
    return 0;
}

uint32_t
ft_chinese_version(void)
{
    return 0;
}
