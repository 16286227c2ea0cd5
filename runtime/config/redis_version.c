/* redis_version.c - the announced version of Redis as a number (contract in redis_version.h). */
#include "runtime/config/redis_version.h"

#define PARTS_MAX 3
#define PART_MAX 255u

uint32_t
redis_version_number(const char *text, size_t len)
{
    uint32_t part[PARTS_MAX] = {0};
    unsigned n = 0;
    bool digit = false;
    for (size_t i = 0; i < len; i++) {
        if (text[i] >= '0' && text[i] <= '9') {
            part[n] = 10 * part[n] + (unsigned)(text[i] - '0');
            if (part[n] > PART_MAX)
                return 0;
            digit = true;
        } else if (text[i] == '.' && digit && n + 1 < PARTS_MAX) {
            n++;
            digit = false;
        } else {
            return 0;
        }
    }
    return digit && n > 0 ? REDIS_NUMBER(part[0], part[1], part[2]) : 0;
}
