/* reserved.c - see reserved.h. */
#include "lib/format/reserved.h"

#include <string.h>

#include "lib/format/move_record.h"
#include "lib/format/restore_mark.h"
#include "lib/format/restore_receipts.h"
#include "lib/resp/user_list.h"

#define HEAD(lib) "#!lua name=" lib "\nredis.register_function('" lib "', function() return 1 end)"

#define RESERVED(id, name, flags, why)                                                             \
    _Static_assert(sizeof HEAD(name) <= RESERVED_HEAD_BYTES, "callers read so many bytes");
#include "lib/format/tbl_reserved.h"
#undef RESERVED

const struct reserved_row reserved_rows[RESERVED_NONE] = {
#define RESERVED(id, name, flags, why) {name, HEAD(name), why, flags},
#include "lib/format/tbl_reserved.h"
#undef RESERVED
};

static bool
begins_with(const char *text, size_t len, const char *prefix)
{
    return len >= strlen(prefix) && memcmp(text, prefix, strlen(prefix)) == 0;
}

enum reserved_id
reserved_of_name(const char *name, size_t len)
{
    for (enum reserved_id id = 0; id < RESERVED_NONE; id++)
        if (len == strlen(reserved_rows[id].name) && begins_with(name, len, reserved_rows[id].name))
            return id;
    return RESERVED_NONE;
}

enum reserved_id
reserved_of_code(const char *code, size_t len)
{
    for (enum reserved_id id = 0; id < RESERVED_NONE; id++)
        if (begins_with(code, len, reserved_rows[id].head))
            return id;
    return RESERVED_NONE;
}
