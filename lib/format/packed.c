/* packed.c - see packed.h. None of the files that are read here begins like one of these. */
#include "lib/format/packed.h"

#include <string.h>

const char *
packed_advice(const char *bytes, size_t n)
{
    static const struct {
        const char *begin, *how;
    } kinds[] = {
        {"\x1f\x8b", "is compressed by gzip: unpack it with gunzip"},
        {"\x28\xb5\x2f\xfd", "is compressed by zstd: unpack it with unzstd"},
        {"\xfd\x37zXZ", "is compressed by xz: unpack it with unxz"},
        {"BZh", "is compressed by bzip2: unpack it with bunzip2"},
        {"PK\x03\x04", "is a zip archive: unpack it with unzip"},
    };
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (n >= strlen(kinds[i].begin) &&
            memcmp(bytes, kinds[i].begin, strlen(kinds[i].begin)) == 0)
            return kinds[i].how;
    return NULL;
}
