/* slot_source.c - see slot_source.h. */
#include "cli/transfer/slot_source.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/transfer/full_copy.h"
#include "cli/transfer/import_request.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"

#define ACK_NS 1000000000LL /* the node gives a reader up that is silent for repl-timeout */
#define LOOK_MS 100
#define PROBE_MS 2000
#define STEP (256u << 10)      /* bytes taken from the file at once */
#define FREE_BYTES (16u << 20) /* so much is given back at once */

static bool
fail(struct slot_source *s, const char *why)
{
    char name[256];
    link_name(&s->link.address, name, sizeof name);
    snprintf(s->error, sizeof s->error, "%s: %s", name, why);
    return false;
}

static bool
lost(struct slot_source *s)
{
    snprintf(s->error, sizeof s->error, "%s", s->link.error);
    return false;
}

/* ---- the copy -------------------------------------------------------------------------------- */

/* redis-server refuses a PSYNC that comes before it has sent its earlier replies. */
static bool
configure(struct slot_source *s, const char *name, struct resp_arg value)
{
    struct resp_value *reply = link_command(
        &s->link, 3, (struct resp_arg[]){import_text("REPLCONF"), import_text(name), value});
    const bool ok = reply ? reply->type != RESP_ERROR || fail(s, reply->text) : lost(s);
    resp_value_destroy(reply);
    return ok;
}

static bool
name_slots(struct slot_source *s, const struct slot_set *slots)
{
    struct buf text = {0};
    slot_set_write(slots, &text);
    const bool ok = buf_failed(&text)
        ? fail(s, "out of memory")
        : configure(s, "kvstash-slots", (struct resp_arg){.data = text.data, .len = text.len});
    buf_destroy(&text);
    return ok;
}

static bool
ask(struct slot_source *s, const struct slot_source_wish *wish)
{
    struct buf out = {0};
    char from[24] = "-1";
    /* Without `eof` Redis writes the snapshot into its dump.rdb, even if it is to keep no files. */
    if (!configure(s, "capa", import_text("psync2")) ||
        (!wish->slots && !configure(s, "capa", import_text("eof"))) ||
        (wish->is_valkey && !(full_copy_tell_valkey_version(&s->link) || lost(s))) ||
        !(wish->slots ? name_slots(s, wish->slots)
                      : configure(s, "capa", import_text("kvstash-reader"))))
        return false;
    if (wish->id)
        snprintf(from, sizeof from, "%" PRIu64, wish->offset + 1);
    link_request(&out, 3,
        (struct resp_arg[]){
            import_text("PSYNC"), import_text(wish->id ? wish->id : "?"), import_text(from)});
    const bool sent = link_send(&s->link, &out);
    buf_destroy(&out);
    return sent || lost(s);
}

static bool
receive_copy(struct slot_source *s, const struct slot_source_wish *wish, int file)
{
    struct full_copy copy;
    struct progress progress;
    if (!full_copy_await(&s->link, &copy))
        return lost(s);
    memcpy(s->id, copy.id, sizeof s->id);
    s->start = copy.resumes ? wish->offset : copy.offset;
    atomic_store(&s->offset, s->start);
    s->cannot_resume = wish->id && !copy.resumes;
    if (copy.resumes != (wish->id != NULL))
        return fail(s, copy.resumes ? "it sent no snapshot" : "its backlog lacks the next writes");
    progress_begin(&progress, "snapshot", PROGRESS_BYTES, 0, copy.bytes, !wish->shows_progress);
    const bool ok = full_copy_receive(&s->link, &copy, file, &progress);
    progress_end(&progress);
    return ok || lost(s);
}

/* ---- the thread that reads the stream -------------------------------------------------------- */

/* Is the server shutting down, and has its whole stream come? After a failure, the next call connects
 * again. */
static bool
is_at_last_byte(struct slot_source *s)
{
    static const char field[] = "\nmaster_repl_offset:";
    const struct resp_arg words[] = {
        import_text("INFO"), import_text("server"), import_text("replication")};
    struct link_address address = s->link.address;
    address.silence_ms = address.reply_ms = PROBE_MS;
    struct resp_value *info = s->probe.fd >= 0 || link_open(&s->probe, &address)
        ? link_command(&s->probe, 3, words)
        : NULL;
    const char *end = info && info->text ? strstr(info->text, field) : NULL;
    const bool is_last = end && strstr(info->text, "\nshutdown_in_milliseconds:") &&
        strtoull(end + strlen(field), NULL, 10) <= s->start + s->came;
    if (!info)
        link_close(&s->probe);
    resp_value_destroy(info);
    return is_last;
}

/* Tells the node how far this one is, and so that it lives. */
static bool
acknowledge(struct slot_source *s)
{
    char digits[24];
    struct buf out;
    if (clock_ns() - s->acked_ns < ACK_NS)
        return true;
    s->acked_ns = clock_ns();
    /* At a shutdown Redis saves only when all replicas have confirmed the whole stream or left, or after
     * ten seconds. Docker kills it by then. A blocked WAIT would count a confirmation. */
    if (s->confirms_nothing && s->is_quiet && is_at_last_byte(s))
        shutdown(s->link.fd, SHUT_RDWR);
    buf_init(&out);
    int n = snprintf(
        digits, sizeof digits, "%" PRIu64, s->confirms_nothing ? 1 : atomic_load(&s->offset));
    link_request(&out, 3,
        (struct resp_arg[]){{.data = "REPLCONF", .len = 8}, {.data = "ACK", .len = 3},
            {.data = digits, .len = (size_t)n}});
    bool sent = link_send(&s->link, &out);
    buf_destroy(&out);
    return sent;
}

/* More of the stream, unless it is quiet. False: the connection is lost. */
static bool
receive(struct slot_source *s)
{
    struct pollfd p = {.fd = s->link.fd, .events = POLLIN};
    /* link_tls.c reads ahead: the socket says nothing of records that OpenSSL has taken already */
    bool waits = !s->link.tls || !SSL_has_pending(s->link.tls);
    s->is_quiet = waits && poll(&p, 1, LOOK_MS) == 0;
    return s->is_quiet || link_receive(&s->link);
}

static void
tell(struct slot_source *s, size_t came, int lost)
{
    pthread_mutex_lock(&s->lock);
    s->came += came;
    s->lost = lost;
    pthread_cond_signal(&s->more);
    pthread_mutex_unlock(&s->lock);
}

static void *
read_stream(void *arg)
{
    struct slot_source *s = arg;
    struct buf *in = &s->link.in;
    do {
        size_t n = buf_pending(in);
        if (n > 0 && !fd_write_all(s->file, buf_head(in), n)) {
            tell(s, 0, errno);
            return NULL;
        }
        if (n > 0)
            tell(s, n, 0);
        buf_consume(in, n);
    } while (!atomic_load(&s->ends) && acknowledge(s) && receive(s));
    tell(s, 0, -1);
    return NULL;
}

static bool
start(struct slot_source *s)
{
    sigset_t all, old;
    sigfillset(&all); /* signals interrupt the main thread */
    pthread_sigmask(SIG_SETMASK, &all, &old);
    int wrong = pthread_create(&s->thread, NULL, read_stream, s);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    s->runs = wrong == 0;
    return s->runs || fail(s, strerror(wrong));
}

/* ---- beginning and end ----------------------------------------------------------------------- */

bool
slot_source_open(struct slot_source *s, const struct link_address *node,
    const struct slot_source_wish *wish, int copy, int changes)
{
    pthread_condattr_t clock;
    /* Redis begins its stream at the first acknowledgement, so that is due at once. */
    *s = (struct slot_source){.acked_ns = clock_ns() - ACK_NS,
        .confirms_nothing = wish->confirms_nothing,
        .probe.fd = -1,
        .file = changes};
    buf_init(&s->in);
    resp_parser_init(&s->parser);
    pthread_mutex_init(&s->lock, NULL);
    pthread_condattr_init(&clock);
    pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    pthread_cond_init(&s->more, &clock);
    if (!link_open(&s->link, node))
        return lost(s);
    return ask(s, wish) && receive_copy(s, wish, copy) && start(s);
}

void
slot_source_close(struct slot_source *s)
{
    if (s->runs) {
        atomic_store(&s->ends, true);
        shutdown(s->link.fd, SHUT_RDWR);
        pthread_join(s->thread, NULL);
        link_close(&s->probe);
    }
    resp_parser_destroy(&s->parser);
    buf_destroy(&s->in);
    link_close(&s->link);
}

/* ---- what changes ---------------------------------------------------------------------------- */

/* For so long, or until there is more than was taken. Returns how much; *why: as `lost`. */
static uint64_t
await(struct slot_source *s, int wait_ms, int *why)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += wait_ms * 1000000L;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    pthread_mutex_lock(&s->lock);
    while (wait_ms > 0 && s->came == s->taken && !s->lost)
        if (pthread_cond_timedwait(&s->more, &s->lock, &until) != 0)
            break;
    uint64_t more = s->came - s->taken;
    *why = s->lost;
    pthread_mutex_unlock(&s->lock);
    return more;
}

static bool
explain(struct slot_source *s, int why)
{
    char text[160];
    if (why <= 0)
        return lost(s);
    snprintf(text, sizeof text, "this tool's directory cannot take its stream: %s", strerror(why));
    return fail(s, text);
}

bool
slot_source_lives(struct slot_source *s)
{
    int why;
    await(s, 0, &why);
    return !why || explain(s, why);
}

uint64_t
slot_source_end(struct slot_source *s)
{
    int why;
    return s->start + s->taken + await(s, 0, &why);
}

bool
slot_source_has_more(struct slot_source *s)
{
    int why;
    if (s->given)
        resp_parser_release(&s->parser, &s->in);
    s->given = false;
    return await(s, 0, &why) > 0 || why || buf_pending(&s->in) > 0;
}

/* More of the stream, from the file. */
static enum slot_source_result
take_more(struct slot_source *s, int wait_ms)
{
    int why;
    uint64_t more = await(s, wait_ms, &why);
    if (more == 0 && !why)
        return SLOT_SOURCE_QUIET;
    size_t n = more < STEP ? (size_t)more : STEP;
    ssize_t got = -1;
    errno = ENOMEM;
    if (more > 0 && buf_reserve(&s->in, n))
        got = pread(s->file, s->in.data + s->in.len, n, (off_t)s->taken);
    if (got <= 0) {
        explain(s, more > 0 ? errno : why);
        return SLOT_SOURCE_LOST;
    }
    s->in.len += (size_t)got;
    s->taken += (uint64_t)got;
    if (s->taken - s->freed >= FREE_BYTES) { /* a file system that cannot do it keeps the bytes */
        fallocate(s->file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)s->freed,
            (off_t)(s->taken - s->freed));
        s->freed = s->taken;
    }
    return SLOT_SOURCE_COMMAND;
}

static void
give(struct slot_source *s, const struct resp_request *q, struct item *item)
{
    *item = (struct item){.kind = ITEM_COMMAND, .expires_ms = -1, .argc = q->argc, .argv = q->argv};
    s->multi |= q->argc == 1 && item_word_is(&q->argv[0], "multi");
    item->multi = s->multi;
    s->multi &= !(q->argc == 1 && item_word_is(&q->argv[0], "exec"));
    s->offset += q->bytes;
    item->place = s->offset;
    s->given = true;
}

enum slot_source_result
slot_source_next(struct slot_source *s, struct item *item, int wait_ms)
{
    static const struct resp_limits limits = {.bulk_max = INT64_MAX};
    struct resp_request q = {0};
    if (s->given)
        resp_parser_release(&s->parser, &s->in);
    s->given = false;
    for (;;) {
        enum slot_source_result got;
        switch (resp_parse(&s->parser, &s->in, &limits, &q)) {
        case RESP_PARSE_REQUEST:
            give(s, &q, item);
            return SLOT_SOURCE_COMMAND;
        case RESP_PARSE_FULL:
            resp_parser_release(&s->parser, &s->in);
            break;
        case RESP_PARSE_MORE:
            if ((got = take_more(s, wait_ms)) != SLOT_SOURCE_COMMAND)
                return got;
            break;
        case RESP_PARSE_BAD:
        case RESP_PARSE_NOMEM:
            fail(s, "invalid command from the source node, or out of memory");
            return SLOT_SOURCE_LOST;
        }
    }
}
