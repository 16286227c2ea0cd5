/* request_cost.c - runs the requests of a file as a worker does, so that callgrind can count them.
 *
 *     request_cost FILE
 *
 * FILE has requests in RESP. Those between two requests COUNT run below run_counted, and the
 * program then prints "counted: ok" or their first error. The argument "$dump" stands for the
 * reply to the last DUMP.
 *
 * Two runs count the same instructions: the program has its own clock and its own random bytes.
 * scripts/released also builds this file with a release that lacks it, so it uses few functions.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/xassert.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/server/control.h"
#include "runtime/value/type_value.h"

#define FIRST_SECOND 1800000000
#define READING_NS 100 /* how far the clock moves with each reading */
#define TRIES_MAX 200  /* of a request that waits for memory */

static struct shm_region region;
static struct engine engine;
static struct session session = {.id = 1, .resp = 2, .flags = SESSION_AUTHENTICATED};
static struct resp_parser parser;
static struct buf requests, reply, dump;
static char first_error[100];

/* These two replace the C library's. */
int
clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    static int64_t ns;
    (void)clock_id;
    ns += READING_NS;
    *tp = (struct timespec){.tv_sec = FIRST_SECOND + ns / 1000000000, .tv_nsec = ns % 1000000000};
    return 0;
}

ssize_t
getrandom(void *buffer, size_t length, unsigned flags)
{
    static uint64_t state = 1;
    (void)flags;
    for (size_t i = 0; i < length; i++) {
        state = state * 6364136223846793005u + 1442695040888963407u;
        ((uint8_t *)buffer)[i] = (uint8_t)(state >> 56);
    }
    return (ssize_t)length;
}

static bool
is(struct resp_arg argument, const char *word)
{
    return argument.len == strlen(word) && memcmp(argument.data, word, argument.len) == 0;
}

static void
keep_dump(void)
{
    const char *payload = (const char *)memchr(reply.data, '\n', reply.len) + 1;
    buf_clear(&dump, SIZE_MAX);
    buf_append(&dump, payload, (size_t)(reply.data + reply.len - payload) - 2);
}

static void
run(struct resp_request *request)
{
    struct resp_out out = {.buf = &reply, .version = 2};
    struct resp_arg *last = (struct resp_arg *)&request->argv[request->argc - 1];
    if (is(*last, "$dump"))
        *last = (struct resp_arg){.data = dump.data, .len = dump.len};
    buf_clear(&reply, SIZE_MAX);
    exec_ahead_begin(&engine);
    exec_ahead_add(&engine, &session, request, 1);
    exec_ahead_prefetch(&engine);
    for (int tries = 0;
         exec_run(&engine, &session, request->argc, request->argv, &out) == EXEC_AGAIN; tries++) {
        xassert(tries < TRIES_MAX);
        shm_region_commit(&region, 8);
    }
    if (reply.len > 0 && reply.data[0] == '-' && !first_error[0])
        snprintf(first_error, sizeof first_error, "%.*s", (int)reply.len - 2, reply.data);
    else if (is(request->argv[0], "DUMP") && reply.len > strlen("$-1\r\n"))
        keep_dump();
}

/* Runs the requests up to the next COUNT. False: the file has ended. */
static bool
run_some(void)
{
    const struct resp_limits limits = {.bulk_max = RESP_BULK_DEFAULT_MAX};
    struct resp_request request;
    while (resp_parse(&parser, &requests, &limits, &request) == RESP_PARSE_REQUEST) {
        const bool ends = is(request.argv[0], "COUNT");
        if (!ends)
            run(&request);
        resp_parser_release(&parser, &requests);
        if (ends)
            return true;
    }
    return false;
}

static __attribute__((noipa)) void
run_counted(void)
{
    const bool ended = run_some();
    xassert(ended);
}

static bool
read_requests(const char *path)
{
    char piece[65536];
    FILE *file = fopen(path, "rb");
    if (!file)
        return false;
    while (!feof(file) && !ferror(file))
        buf_append(&requests, piece, fread(piece, 1, sizeof piece, file));
    const bool whole = !ferror(file) && !buf_failed(&requests);
    fclose(file);
    return whole;
}

static bool
open_engine(void)
{
    char path[64];
    struct shm_error error;
    snprintf(path, sizeof path, "/dev/shm/kvstash-bench-%d", (int)getpid());
    const struct shm_region_options options = {.path = path,
        .bytes = 2ull << 30,
        .shards = 64,
        .databases = 16,
        .slots = 4,
        /* Not control_bytes: 0.7.0 builds this file too, and there it has other arguments. */
        .shared_bytes = part_places.workers + part_places.worker + 4096};
    if (!shm_region_create(&region, &options, &error)) {
        fprintf(stderr, "%s\n", error.text);
        return false;
    }
    unlink(path);
    type_value_init();
    shm_region_commit(&region, 16);
    if (!engine_open(&engine, &region, 0))
        return false;
    engine.control->workers = 1;
    config_defaults(&engine.control->config.live);
    config_put(&engine.control->config.live, PARAM_SAVE, &(struct param_value){0});
    return true;
}

int
main(int argc, char **argv)
{
    if (argc != 2 || !read_requests(argv[1])) {
        fprintf(stderr, "usage: request_cost FILE, which must be readable\n");
        return 2;
    }
    if (!open_engine())
        return 1;
    resp_parser_init(&parser);
    while (run_some()) {
        run_counted();
        printf("counted: %s\n", first_error[0] ? first_error : "ok");
        first_error[0] = '\0';
    }
    return 0;
}
