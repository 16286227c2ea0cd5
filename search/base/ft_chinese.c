/* ft_chinese.c - see ft_chinese.h. */
#include "search/base/ft_chinese.h"

#include <string.h>
#include <unicode/ubrk.h>
#include <unicode/udata.h>
#include <unicode/uscript.h>

#include "lib/base/xassert.h"

#define STEPS_A_BYTE 16u

bool
ft_chinese_is_han(int32_t character)
{
    UErrorCode status = U_ZERO_ERROR;
    return character >= 0x80 && uscript_getScript(character, &status) == USCRIPT_HAN;
}

/* The process's only iterator, set to this text. NULL: the work has stopped. */
static UBreakIterator *
boundaries_of(struct ft_text run, struct ft_work *w)
{
    static UBreakIterator *boundaries;
    UErrorCode status = U_ZERO_ERROR;
    UText text = UTEXT_INITIALIZER;
    if (!boundaries) {
        udata_setFileAccess(UDATA_NO_FILES, &status);
        boundaries = ubrk_open(UBRK_WORD, "", NULL, 0, &status);
    }
    utext_openUTF8(&text, run.bytes, (int64_t)run.len, &status);
    if (U_SUCCESS(status))
        ubrk_setUText(boundaries, &text, &status); /* which clones it */
    utext_close(&text);
    if (status == U_MEMORY_ALLOCATION_ERROR)
        ft_fail_memory(w);
    else if (U_FAILURE(status))
        ft_fail(
            w, "ICU cannot split Chinese text (%s): check its installation", u_errorName(status));
    return U_SUCCESS(status) ? boundaries : NULL;
}

uint32_t
ft_chinese_split(struct ft_text run, uint16_t lengths[FT_HAN_RUN_MAX], struct ft_work *w)
{
    UBreakIterator *boundaries = boundaries_of(run, w);
    uint32_t count = 0;
    if (!boundaries)
        return 0;
    for (int32_t first = 0, end; (end = ubrk_next(boundaries)) != UBRK_DONE; first = end) {
        xassert(count < FT_HAN_RUN_MAX && first < end && (size_t)end <= run.len);
        lengths[count++] = (uint16_t)(end - first);
    }
    xassert(count > 0);
    return ft_step(w, STEPS_A_BYTE * run.len) ? count : 0;
}

uint32_t
ft_chinese_version(void)
{
    UVersionInfo parts;
    uint32_t version;
    u_getVersion(parts);
    memcpy(&version, parts, sizeof version);
    return version;
}
