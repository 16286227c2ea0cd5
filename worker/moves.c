/* moves.c - decides whether a connection can move, packs it, and sends it (see moves.h). */
#include "worker/moves.h"

#include <string.h>
#include <strings.h>

#include "lib/base/test_record.h"
#include "command/cmd_auth.h"
#include "runtime/clients/moving_clients.h"
#include "runtime/clients/watch.h"
#include "runtime/connections/handoff.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/exec/multi.h"
#include "runtime/memory/reserve.h"
#include "runtime/pubsub/channels.h"
#include "worker/balance.h"
#include "worker/busy_script.h"
#include "worker/conn.h"
#include "worker/progress.h"
#include "worker/takeover.h"
#include "worker/tls.h"
#include "worker/tls13.h"
#include "worker/transit.h"
#include "worker/turn.h"

#define AT_ONCE 64u    /* moved in one call: some milliseconds */
#define REST_CRONS 10  /* without a client, before a worker beyond the number ends */
#define AGAIN_CRONS 20 /* after a search that found none at rest */
/* Input and queued commands that a client takes to an offload worker: a move copies them twice. */
#define OFFLOAD_BYTES_MAX (128u << 20)
/* Queued commands move only if they take at most this part of the spare memory. A move holds them
 * five times, and EXEC then needs room for their data and their log records. */
#define QUEUED_PART 16u
/* Holds the count of a request's words and the name of a command that subscribes. */
#define SUBSCRIBE_HEAD_BYTES 24u

/* Sessions with these flags cannot be restored by another worker, or are about to end. */
#define STAYS                                                                                      \
    (SESSION_CLOSE_AFTER_REPLY | SESSION_CLOSE_NOW | SESSION_MONITOR | SESSION_REPLY_SKIP_NEXT |   \
        SESSION_REPLY_SKIP | SESSION_TRACKING | SESSION_BCAST | SESSION_HEARS | SESSION_WAITS |    \
        SESSION_REPLICA | SESSION_PRIMARY | SESSION_HANDS)

static bool
has_unmovable_state(const struct session *s)
{
    return (s->flags & STAYS) || s->waiting || s->migration || s->awaits || s->returns ||
        session_listens(s);
}

static struct conn_session_sh *
session_of(const struct conn *c)
{
    return conn_table_session(c->session.fd, atomic_load(&c->record->session));
}

static bool
is_at_rest(const struct conn *c)
{
    if (!c->record || c->closing || c->parked || c->held || c->unheard || c->resumed || c->list ||
        c->done != c->came || buf_pending(&c->in) > 0 || conn_unsent(c) > 0 ||
        (c->tls && !tls_rests(c)))
        return false;
    const struct conn_session_sh *s = session_of(c);
    return !has_unmovable_state(&c->session) && !c->session.watch && !c->session.multi &&
        !s->ends && s->text_buffer == 0;
}

void
moves_take(struct worker *w, int fd)
{
    xassert(exec_ahead_is_empty(&w->engine.exec)); /* a prefetch could match its saved requests */
    atomic_fetch_add(&w->engine.control->slot[w->engine.slot].clients, 1);
    w->offload_came = true;
    takeover_one(w, fd);
}

bool
moves_may(const struct conn *c)
{
    /* An offload worker ends when it has no clients, and its observers would end with it. */
    if (c->worker->offloads && watch_began_here(&c->worker->engine, &c->session))
        return false;
    if (multi_bytes(&c->session) > reserve_share(c->worker->engine.control, 0, QUEUED_PART))
        return false;
    return c->record && !c->closing && !c->unheard && !c->resumed &&
        !has_unmovable_state(&c->session) &&
        (!session_of(c)->ends || progress_can_save_session(c)) &&
        c->came - c->done + multi_bytes(&c->session) <= OFFLOAD_BYTES_MAX &&
        (!c->tls || (c->tls->shared && !c->tls->ended));
}

bool
moves_can_offload(const struct conn *c)
{
    return !c->held && conn_unsent(c) == 0 && moves_may(c);
}

bool
moves_can(const struct conn *c)
{
    return moves_can_offload(c) && !c->session.watch && !session_of(c)->ends &&
        c->came - c->done <= CONN_BUFFER_BYTES;
}

/* Copies what the saved session has outside its record: queued commands and watched keys. */
static bool
pack_session(struct conn *c)
{
    if (c->session.watch) {
        watch_keep_saved(&c->session);
        progress_session(c, NULL);
    }
    const struct conn_session_sh *s = session_of(c);
    if (!s->ends)
        return !s->text_buffer ||
            transit_put(c->session.fd, CONN_TRANSIT_WORDS, c->words.data, s->bytes);
    progress_save_session(c);
    return !session_of(c)->ends;
}

/* Copies unprocessed input and queued commands to where every worker can read them. */
static bool
pack_connection(struct conn *c)
{
    int fd = c->session.fd;
    uint32_t n = c->came - c->done;
    if (c->tls && !tls13_pack(c))
        return false;
    if (n > 0 && !transit_put_large(fd, CONN_TRANSIT_INPUT, c->in.data + c->in.len - n, n))
        return false;
    if (!pack_session(c))
        return false;
    struct conn_session_sh *s = session_of(c);
    SHM_POINT();
    if (n > 0)
        atomic_store_explicit(&c->record->in, transit_word(c->done), memory_order_release);
    SHM_POINT();
    if (s->text_buffer)
        s->text_buffer = TRANSIT;
    SHM_POINT();
    return true;
}

/* If the receiver has no room, this worker takes the connection back. */
static void
send_connection(struct conn *c, unsigned slot)
{
    struct worker *w = c->worker;
    atomic_store(&c->record->counted, (uint64_t)c->went << 32 | c->came);
    moving_clients_put_command(session_of(c), c->session.last_command);
    watch_done(&w->engine, &c->session); /* the next worker needs the observers */
    int fd = conn_leave(c);
    if (!handoff_move(w->heritage, slot, fd))
        moves_take(w, fd);
}

bool
moves_give(struct conn *c, unsigned slot)
{
    if (!pack_connection(c)) {
        if (c->tls)
            tls13_input(c);
        return false;
    }
    send_connection(c, slot);
    return true;
}

/* Moves for load are rare in a test, so a checking build can move a client before any read. */
static bool
move_by_chance(struct conn *c)
{
    struct worker *w = c->worker;
    if (!w->balance.may_pack || w->offloads || w->draining || busy_script_runs(w) || !moves_can(c))
        return false;
    unsigned to = balance_drawn_receiver(w);
    return to != w->engine.slot && moves_give(c, to);
}

bool
moves_before_read(struct conn *c)
{
    struct worker *w = c->worker;
    struct balance *b = &w->balance;
    if (test_record_moves() > 0 && move_by_chance(c))
        return true;
    if (c->counted_ns == b->tick_ns)
        return false;
    c->counted_ns = b->tick_ns;
    b->active++;
    bool stays = balance_is_main_client(w, c->busy_ns);
    c->busy_ns = 0;
    if (b->spread.planned == 0 || busy_script_runs(w) || w->draining)
        return false;
    int to = spread_deal(&b->spread, !stays && moves_can(c));
    return to >= 0 && balance_has_record(w, (unsigned)to) && moves_give(c, (unsigned)to);
}

/* The kind of channel that the first request subscribes to; CHANNELS_KINDS: it is another request.
 * Every read of a busy server passes here, so this compares bytes instead of parsing them. */
static enum channels_kind
subscribed_kind(const struct buf *in)
{
    static const char *const names[CHANNELS_KINDS] = {[CHANNELS_PLAIN] = "$9\r\nsubscribe",
        [CHANNELS_SHARD] = "$10\r\nssubscribe",
        [CHANNELS_PATTERNS] = "$10\r\npsubscribe"};
    if (buf_pending(in) < SUBSCRIBE_HEAD_BYTES || *buf_head(in) != '*')
        return CHANNELS_KINDS;
    const char *name = memchr(buf_head(in), '$', sizeof "*9999\r\n");
    if (!name || (name[1] != '9' && name[1] != '1'))
        return CHANNELS_KINDS;
    enum channels_kind kind = 0;
    while (kind < CHANNELS_KINDS && strncasecmp(name, names[kind], strlen(names[kind])) != 0)
        kind++;
    return kind;
}

/* The slot for the subscriber of the first channel that the first request names. */
static unsigned
subscriber_receiver(struct conn *c, enum channels_kind kind)
{
    const struct resp_limits limits = {.bulk_max = CONN_BUFFER_BYTES};
    struct channels_audience audience = {0};
    struct resp_parser parser;
    struct resp_request request;
    resp_parser_init(&parser);
    if (resp_parse(&parser, &c->in, &limits, &request) == RESP_PARSE_REQUEST && request.argc > 1)
        channels_add_listeners(
            &c->worker->engine, kind, request.argv[1].data, request.argv[1].len, &audience);
    resp_parser_destroy(&parser);
    return balance_subscriber_receiver(c->worker, &audience);
}

bool
moves_before_subscribe(struct conn *c)
{
    struct worker *w = c->worker;
    if (!balance_is_spread(w))
        return false;
    const enum channels_kind kind = subscribed_kind(&c->in);
    if (kind == CHANNELS_KINDS || c->parser.pos > 0 || c->parked || w->offloads || w->draining ||
        busy_script_runs(w) || !moves_can(c) || cmd_auth_is_missing(&w->engine, &c->session))
        return false;
    const unsigned to = subscriber_receiver(c, kind);
    return to != w->engine.slot && moves_give(c, to);
}

bool
moves_after_handshake(struct conn *c)
{
    struct worker *w = c->worker;
    if (!balance_packs(w) || w->draining || busy_script_runs(w) || !moves_can(c))
        return false;
    unsigned to = balance_receiver(w);
    return to != w->engine.slot && balance_has_record(w, to) && moves_give(c, to);
}

void
moves_rebalance(struct worker *w)
{
    bool rests = balance_is_to_rest(w);
    if (!rests && balance_packs(w))
        return;
    unsigned to = balance_receiver(w), moved = 0;
    w->gives = to != w->engine.slot && (rests || w->gives || balance_is_far(w, to));
    if (!w->gives || !w->shared || w->crons < w->moves_again)
        return;
    for (struct conn *c = w->conns, *next; c && moved < AT_ONCE; c = next) {
        next = c->next;
        if (!is_at_rest(c))
            continue;
        to = balance_receiver(w);
        if (to == w->engine.slot)
            return;
        send_connection(c, to);
        moved++;
    }
    w->moves_again = w->crons + (moved ? 0 : AGAIN_CRONS);
}

bool
moves_worker_is_drained(struct worker *w)
{
    bool rests = balance_is_to_rest(w) && !w->conns && w->strays.n == 0 && w->relays == 0 &&
        handoff_waiting(w->heritage, w->engine.slot) == 0;
    w->rested = rests ? w->rested + 1 : 0;
    return w->rested > REST_CRONS;
}
