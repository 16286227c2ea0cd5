/* rdb_envelope.c - see rdb_envelope.h. */
#include "lib/format/rdb_envelope.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <lz4frame.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

#include "lib/base/fd.h"
#include "lib/format/rdb_in.h"

#define MAGIC "VCS\x01"
#define PART_BYTES (1u << 20)
#define TAIL_BYTES 9u /* of an RDB file: the last opcode and the checksum */
#define SAVE_AGAIN "let Valkey save it again with rdbcompression yes"

enum { AT_CODEC = 4, AT_KIND = 6, ENVELOPE_BYTES = 7 };
enum { CODEC_LZ4 = 1, CODEC_ZSTD = 2, KIND_SNAPSHOT = 1 };

struct unpacker {
    LZ4F_dctx *lz4; /* one of these two */
    ZSTD_DCtx *zstd;
    ZSTD_inBuffer in;
    ZSTD_outBuffer out;
    bool ended; /* the frame is complete, and its checksum fits */
    size_t written;
    char *why;
};

static bool
fail_format(char *why, const char *problem)
{
    snprintf(why, RDB_ENVELOPE_WHY_MAX, "Valkey's compressed snapshot cannot be read (%.80s); %s",
        problem, SAVE_AGAIN);
    errno = EBADMSG;
    return false;
}

static bool
fail_system(char *why)
{
    snprintf(why, RDB_ENVELOPE_WHY_MAX,
        "Valkey's compressed snapshot cannot be unpacked (%.40s); make room for a copy in its "
        "directory, or %s",
        strerror(errno), SAVE_AGAIN);
    return false;
}

/* A backup's directory and a container's /tmp may be read-only. -1 with errno. */
static int
open_nameless(const char *path)
{
    const int flags = O_TMPFILE | O_RDWR | O_CLOEXEC;
    const char *slash = strrchr(path, '/');
    char name[PATH_MAX];
    snprintf(name, sizeof name, "%.*s.", slash ? (int)(slash + 1 - path) : 0, path);
    int fd = open(name, flags, 0600);
    if (fd < 0)
        fd = open(".", flags, 0600);
    if (fd >= 0)
        return fd;
    strcpy(name, P_tmpdir "/kvstash-XXXXXX"); /* some file systems lack O_TMPFILE */
    if ((fd = mkostemp(name, O_CLOEXEC)) >= 0)
        unlink(name);
    return fd;
}

/* Fills u->out from u->in. Returns NULL, or the library's message. */
static const char *
decompress_part(struct unpacker *u)
{
    size_t left, taken = u->in.size - u->in.pos;
    if (u->zstd) {
        u->out.pos = 0;
        left = ZSTD_decompressStream(u->zstd, &u->out, &u->in);
        u->ended = left == 0;
        return ZSTD_isError(left) ? ZSTD_getErrorName(left) : NULL;
    }
    u->out.pos = u->out.size;
    left = LZ4F_decompress(
        u->lz4, u->out.dst, &u->out.pos, (const char *)u->in.src + u->in.pos, &taken, NULL);
    u->in.pos += taken;
    u->ended = left == 0;
    return LZ4F_isError(left) ? LZ4F_getErrorName(left) : NULL;
}

/* Nothing may follow the frame: it could be commands of a log, which the copy would lack. */
static bool
decompress_frame(struct unpacker *u, int fd)
{
    while (!u->ended) {
        const size_t before = u->in.pos;
        const char *problem = decompress_part(u);
        if (problem)
            return fail_format(u->why, problem);
        if (!u->ended && u->out.pos == 0 && u->in.pos == before)
            return fail_format(u->why, "the file ends too early");
        if (!fd_write_all(fd, u->out.dst, u->out.pos))
            return fail_system(u->why);
        u->written += u->out.pos;
    }
    return u->in.pos == u->in.size || fail_format(u->why, "other data follow it");
}

static bool
write_copy(struct unpacker *u, const struct mapped_file *m, int fd)
{
    if (m->bytes[AT_CODEC] == CODEC_ZSTD)
        u->zstd = ZSTD_createDCtx();
    else
        LZ4F_createDecompressionContext(&u->lz4, LZ4F_VERSION);
    u->in = (ZSTD_inBuffer){m->bytes, m->n, ENVELOPE_BYTES};
    u->out = (ZSTD_outBuffer){malloc(PART_BYTES), PART_BYTES, 0};
    errno = ENOMEM;
    const bool ok = (u->zstd || u->lz4) && u->out.dst ? decompress_frame(u, fd)
                                                      : fail_system(u->why);
    free(u->out.dst);
    ZSTD_freeDCtx(u->zstd);
    LZ4F_freeDecompressionContext(u->lz4);
    if (!mapped_file_is_whole(m))
        snprintf(u->why, RDB_ENVELOPE_WHY_MAX, MAPPED_FILE_ERROR_FORMAT, m->readable);
    return ok && mapped_file_is_whole(m);
}

static bool
is_known_envelope(const struct mapped_file *m)
{
    return m->n >= ENVELOPE_BYTES && m->bytes[AT_CODEC + 1] == 0 &&
        m->bytes[AT_KIND] == KIND_SNAPSHOT &&
        (m->bytes[AT_CODEC] == CODEC_LZ4 || m->bytes[AT_CODEC] == CODEC_ZSTD);
}

/* A start cuts a log's torn tail off by its offset, which would destroy a compressed file. */
static bool
is_snapshot_alone(const struct mapped_file *m)
{
    return rdb_in_is_rdb(m->bytes, m->n) && m->n > TAIL_BYTES &&
        (uint8_t)m->bytes[m->n - TAIL_BYTES] == RDB_OP_EOF;
}

bool
rdb_envelope_is(const struct mapped_file *m)
{
    return m->n >= strlen(MAGIC) && memcmp(m->bytes, MAGIC, strlen(MAGIC)) == 0;
}

bool
rdb_envelope_unpack(struct mapped_file *m, const char *path, char why[RDB_ENVELOPE_WHY_MAX])
{
    struct unpacker u = {.why = why};
    int fd = -1;
    if (!rdb_envelope_is(m))
        return true;
    bool ok = (is_known_envelope(m) || fail_format(why, "unknown codec or kind of stream")) &&
        ((fd = open_nameless(path)) >= 0 || fail_system(why)) && write_copy(&u, m, fd);
    const struct mapped_file packed = *m;
    if (!mapped_file_is_whole(m)) {
        snprintf(why, RDB_ENVELOPE_WHY_MAX, MAPPED_FILE_ERROR_FORMAT, m->readable);
        ok = false;
    }
    mapped_file_close(m);
    ok = ok && (mapped_file_open(m, fd, u.written) || fail_system(why));
    m->on_error = packed.on_error;
    m->arg = packed.arg;
    ok = ok &&
        (is_snapshot_alone(m) || fail_format(why, "it contains no RDB file, or not just one"));
    if (!ok)
        mapped_file_close(m);
    if (fd >= 0)
        close(fd);
    return ok;
}
