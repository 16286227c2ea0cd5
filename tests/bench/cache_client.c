/* cache_client.c - replays a trace as the client of a look-aside cache, for scripts/bench cache.
 *
 *     cache_client PORT SECONDS <TRACE
 *
 * TRACE holds two native 32-bit numbers for each request: key and size. A request reads its key
 * with STRLEN, which counts as a use and costs little, and stores the value after a miss. Requests
 * are pipelined, and spread over SECONDS because LRU clocks tick once a second. The server is on
 * 127.0.0.1. The output is the miss ratio after the first quarter of the trace.
 */
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/rand.h"

#define BATCH 100u
#define BATCH_BYTES (256u << 10) /* of values; the server's buffers count as its memory */
#define VALUE_MAX (1u << 20)
#define HEAD_MAX 64u
#define SLEEP_MIN_NS 20000000
#define READ_TEXT "*2\r\n$6\r\nSTRLEN\r\n$20\r\n00000000000000000000\r\n"
#define READ_BYTES (sizeof READ_TEXT - 1)

struct request {
    uint32_t key, size;
};

static char noise[VALUE_MAX + 2]; /* a value is a tail of this, which ends with CR LF */

static FILE *
connect_to(uint16_t port)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof to) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0)
        err(1, "cannot connect to port %u", port);
    FILE *server = fdopen(fd, "r");
    if (!server)
        err(1, "fdopen");
    return server;
}

static void
send_parts(FILE *server, const struct iovec *parts, unsigned n)
{
    size_t bytes = 0;
    for (unsigned i = 0; i < n; i++)
        bytes += parts[i].iov_len;
    if (writev(fileno(server), parts, (int)n) != (ssize_t)bytes)
        err(1, "cannot send to the server");
}

/* Reads a reply. True: it is the number 0. */
static bool
reply_is_zero(FILE *server)
{
    char line[256];
    if (!fgets(line, sizeof line, server))
        errx(1, "the server closed the connection");
    if (line[0] != ':' && line[0] != '+')
        errx(1, "the server replied %s", line);
    return line[1] == '0';
}

static void
format_read(char to[READ_BYTES], uint32_t key)
{
    memcpy(to, READ_TEXT, READ_BYTES);
    for (char *digit = to + READ_BYTES - 3; key > 0; key /= 10)
        *digit-- = (char)('0' + key % 10);
}

/* Returns the number of misses. */
static unsigned
replay_batch(FILE *server, const struct request *batch, unsigned n)
{
    char reads[BATCH][READ_BYTES], heads[BATCH][HEAD_MAX];
    struct iovec parts[2 * BATCH];
    uint32_t missed[BATCH];
    unsigned misses = 0, nparts = 0, replies = 0;
    for (unsigned i = 0; i < n; i++)
        format_read(reads[i], batch[i].key);
    send_parts(server, &(struct iovec){reads, n * READ_BYTES}, 1);
    for (unsigned i = 0; i < n; i++) {
        const struct request r = batch[i];
        bool stored = false;
        if (!reply_is_zero(server))
            continue;
        replies++;
        for (unsigned k = 0; k < misses; k++)
            stored |= missed[k] == r.key;
        if (stored) { /* without a pipeline, this read would have come after the SET */
            parts[nparts++] = (struct iovec){reads[i], READ_BYTES};
            continue;
        }
        missed[misses++] = r.key;
        int len = snprintf(
            heads[i], HEAD_MAX, "*3\r\n$3\r\nSET\r\n$20\r\n%020u\r\n$%u\r\n", r.key, r.size);
        parts[nparts++] = (struct iovec){heads[i], (size_t)len};
        parts[nparts++] = (struct iovec){noise + VALUE_MAX - r.size, r.size + 2};
    }
    if (nparts > 0)
        send_parts(server, parts, nparts);
    for (; replies > 0; replies--)
        misses += reply_is_zero(server);
    return misses;
}

/* Returns the number of requests; 0 at the end of the trace. */
static unsigned
read_batch(struct request batch[BATCH])
{
    unsigned n = 0, bytes = 0;
    while (n < BATCH && bytes < BATCH_BYTES && fread(&batch[n], sizeof *batch, 1, stdin) == 1) {
        if (batch[n].size == 0 || batch[n].size > VALUE_MAX)
            errx(1, "a value has %u bytes; sizes must be 1 to %u", batch[n].size, VALUE_MAX);
        bytes += batch[n++].size;
    }
    return n;
}

int
main(int argc, char **argv)
{
    struct stat trace;
    if (argc != 3 || fstat(STDIN_FILENO, &trace) != 0 || trace.st_size == 0)
        errx(2, "usage: cache_client PORT SECONDS <TRACE");
    struct rand random = {{1, 2}};
    for (unsigned i = 0; i < VALUE_MAX; i++)
        noise[i] = (char)rand_next(&random);
    noise[VALUE_MAX] = '\r';
    noise[VALUE_MAX + 1] = '\n';

    FILE *server = connect_to((uint16_t)strtoul(argv[1], NULL, 10));
    struct request batch[BATCH];
    const uint64_t total = (uint64_t)trace.st_size / sizeof *batch;
    const double request_ns = strtod(argv[2], NULL) * 1e9 / (double)total;
    const int64_t begin_ns = clock_ns();
    uint64_t done = 0, counted = 0, misses = 0;
    for (unsigned n; (n = read_batch(batch)) > 0;) {
        unsigned missed = replay_batch(server, batch, n);
        done += n;
        if (done > total / 4) {
            counted += n;
            misses += missed;
        }
        int64_t early_ns = begin_ns + (int64_t)((double)done * request_ns) - clock_ns();
        if (early_ns > SLEEP_MIN_NS)
            usleep((useconds_t)(early_ns / 1000));
    }
    printf("%.6f\n", (double)misses / (double)counted);
    return fclose(server) != 0;
}
