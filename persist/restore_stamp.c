/* restore_stamp.c - see restore_stamp.h. */
#include "persist/restore_stamp.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/format/rdb_out.h"

#define TEXT_BYTES 33 /* two numbers in hexadecimal, and a blank */

static struct restore_stamp own;

void
restore_stamp_set(struct restore_stamp stamp)
{
    own = stamp;
}

void
restore_stamp_write(struct buf *out)
{
    char text[TEXT_BYTES + 1];
    if (own.argument == 0)
        return;
    snprintf(text, sizeof text, "%016" PRIx64 " %016" PRIx64, own.argument, own.backup);
    rdb_out_aux(out, RESTORE_STAMP_AUX, text);
}

struct restore_stamp
restore_stamp_read(const char *value, size_t len)
{
    char text[TEXT_BYTES + 1] = "";
    struct restore_stamp stamp;
    if (len == TEXT_BYTES)
        memcpy(text, value, len);
    bool whole = sscanf(text, "%16" SCNx64 " %16" SCNx64, &stamp.argument, &stamp.backup) == 2;
    return whole ? stamp : (struct restore_stamp){0};
}
