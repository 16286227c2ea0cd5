/* functions_rdb.c - see functions_rdb.h. */
#include "replication/replicator/functions_rdb.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/format/rdb_function.h"
#include "lib/format/rdb_out.h"
#include "runtime/lua/function_store.h"

static void
put_all(struct buf *file, struct buf *texts)
{
    size_t n;
    rdb_out_header(file);
    rdb_out_aux(file, "redis-ver", "7.0.15");
    rdb_out_aux_int(file, "redis-bits", 64);
    for (; buf_pending(texts) > 0; buf_consume(texts, n)) {
        memcpy(&n, buf_head(texts), sizeof n);
        buf_consume(texts, sizeof n);
        rdb_function_write(file, buf_head(texts), n, RDB_PLAIN);
    }
    rdb_out_end(file);
    if (!buf_failed(file))
        rdb_out_sum(file, crc64(0, buf_head(file), buf_pending(file)));
}

/* -1: errno. */
static int
make(const struct buf *file)
{
    int fd = memfd_create("functions.rdb", MFD_CLOEXEC);
    if (fd < 0 || fd_write_all(fd, buf_head(file), buf_pending(file)))
        return fd;
    close(fd);
    return -1;
}

int
functions_rdb_open(struct engine *e)
{
    struct buf texts, file;
    int fd = -1;
    buf_init(&texts);
    buf_init(&file);
    if (function_store_copy(e, &texts))
        put_all(&file, &texts);
    errno = ENOMEM;
    if (!buf_failed(&texts) && !buf_failed(&file))
        fd = make(&file);
    buf_destroy(&texts);
    buf_destroy(&file);
    return fd;
}
