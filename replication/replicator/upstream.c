/* upstream.c - opens, reads and closes a replica's connection to its primary (see upstream.h). */
#include "replication/replicator/upstream.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "replication/replica/managed.h"
#include "replication/replicator/upstream_link.h"
#include "replication/replicator/client_entry.h"
#include "replication/replicator/role.h"
#include "replication/replicator/peer_request.h"
#include "replication/replicator/tls_client.h"
#include "runtime/config/config.h"

#define RECEIVE (64u << 10)
#define ORDER_NS 1000000000LL /* a sentinel's order comes within this time after a promise */
#define AGAIN_MOST_NS 1000000000LL
#define REFUSED_LEAST_NS 500000000LL
#define REFUSED_MOST_NS (60 * 1000000000LL)
#define ACK_NS 1000000000LL
#define LISTED_ACK_NS (IN_SYNC_SILENT_MS / 2 * 1000000LL)
#define UNREACHABLE_MS 3000u
#define SOON_S 0.001
#define LINE_BYTES 4096u /* of a reply before the stream */

void
upstream_set_state(struct upstream *l, enum upstream_state state)
{
    atomic_store(&l->sh->state, state);
    if (state == UPSTREAM_CONNECTED)
        atomic_store(&l->sh->down_ms, 0);
    else if (atomic_load(&l->sh->down_ms) == 0)
        atomic_store(&l->sh->down_ms, clock_ms());
    if (state == UPSTREAM_CONNECTED)
        role_note_link(l->r);
}

static enum upstream_state
state_of(const struct upstream *l)
{
    return (enum upstream_state)atomic_load_explicit(&l->sh->state, memory_order_relaxed);
}

/* Publishes the reason for INFO. Replaces control characters, which would break its lines. */
static void
show_fault(struct upstream *l, const char *why)
{
    uint64_t next = atomic_load(&l->sh->fault_now) + 1;
    char *text = l->sh->fault[next % 2];
    snprintf(text, UPSTREAM_FAULT, "%s", why);
    for (; *text; text++)
        *text = (unsigned char)*text < ' ' ? ' ' : *text;
    atomic_store(&l->sh->fault_now, next);
}

static void
show_spool(struct upstream *l)
{
    const uint64_t bytes = spool_bytes(&l->spool);
    atomic_store(&l->sh->spooled, bytes);
    if (bytes > atomic_load(&l->sh->spooled_peak))
        atomic_store(&l->sh->spooled_peak, bytes);
}

/* ---- disconnecting --------------------------------------------------------------------------- */

static void
hang_up(struct upstream *l)
{
    /* Otherwise each fsync would still wake this process after a promotion. */
    atomic_store(&l->r->engine.control->persist.wanted[l->r->engine.slot], 0);
    upstream_ahead_drop(l);
    applier_yield(&l->applier);
    ev_timer_stop(l->r->loop, &l->again);
    client_entry_end(l->r, &l->applier.session);
    connect_end(&l->link);
    sync_file_drop(&l->file, l->r);
    spool_close(&l->spool);
    show_spool(l);
    l->loads = false; /* no link waits for the load's result any more */
    resp_parser_destroy(&l->parser);
    resp_parser_init(&l->parser);
}

/* Closes the link and doubles the pause, up to most_ns. Logs the reason if it has changed. */
static void
end_link(struct upstream *l, int64_t most_ns, const char *format, __builtin_va_list ap)
{
    char why[sizeof l->why];
    vsnprintf(why, sizeof why, format, ap);
    if (strcmp(why, l->why) != 0)
        log_warning(
            "link to the primary %s:%u: %s; trying again", l->link.to.host, l->link.to.port, why);
    memcpy(l->why, why, sizeof l->why);
    show_fault(l, why);
    hang_up(l);
    l->pause_ns = l->pause_ns * 2 < most_ns ? l->pause_ns * 2 : most_ns;
    l->tried_ns = clock_ns();
    upstream_set_state(l, UPSTREAM_CONNECT);
}

void
upstream_fail(struct upstream *l, const char *format, ...)
{
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    end_link(l, AGAIN_MOST_NS, format, ap);
    __builtin_va_end(ap);
}

void
upstream_back_off(struct upstream *l, const char *format, ...)
{
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    if (l->pause_ns < REFUSED_LEAST_NS)
        l->pause_ns = REFUSED_LEAST_NS;
    end_link(l, REFUSED_MOST_NS, format, ap);
    __builtin_va_end(ap);
}

/* ---- output ---------------------------------------------------------------------------------- */

static void
wait_for(struct upstream *l)
{
    bool runs = !l->loads && !ev_is_active(&l->again);
    bool reads = l->spool.is_open ? spool_has_room(&l->spool)
                                  : runs; /* else input waits in the socket */
    connect_wait(&l->link, (reads ? EV_READ : 0) | (buf_pending(&l->link.out) > 0 ? EV_WRITE : 0));
}

void
upstream_flush(struct upstream *l)
{
    fd_send(l->link.fd, &l->link.out); /* the next read reports any error */
    wait_for(l);
}

static void
come_after(struct upstream *l, double seconds)
{
    ev_timer_stop(l->r->loop, &l->again);
    ev_timer_set(&l->again, seconds, 0.);
    ev_timer_start(l->r->loop, &l->again);
    wait_for(l);
}

void
upstream_resume_soon(struct upstream *l)
{
    come_after(l, SOON_S);
}

/* ---- connecting ------------------------------------------------------------------------------ */

static void
connect_now(struct upstream *l)
{
    enum connect_begun begun = connect_begin(&l->link);
    if (begun == CONNECT_LATER)
        return;
    l->tried_ns = clock_ns();
    if (begun == CONNECT_FAILS) {
        upstream_fail(l, "%s", l->link.why);
        return;
    }
    atomic_store(&l->sh->heard_ms, clock_ms());
    upstream_set_state(l, UPSTREAM_CONNECTING);
}

static void
on_connected(struct upstream *l)
{
    if (!connect_is_up(&l->link)) {
        upstream_fail(l, "%s", l->link.why);
        return;
    }
    upstream_set_state(l, UPSTREAM_HANDSHAKE);
    l->applier.session.fd = l->link.fd;
    client_entry_begin(l->r, &l->applier.session, SESSION_PRIMARY);
    if (config_yes(&l->r->engine, PARAM_TLS_REPLICATION) && !connect_secure(&l->link)) {
        upstream_back_off(l, "cannot set up TLS (tls-replication): %s", l->link.why);
        return;
    }
    upstream_handshake_begin(l);
    upstream_flush(l);
}

/* ---- input ----------------------------------------------------------------------------------- */

static void
handle_input(struct upstream *l)
{
    while (l->link.fd >= 0 && state_of(l) != UPSTREAM_CONNECTED && l->line != LINE_COPY) {
        char *line = connect_line(&l->link);
        if (!line) {
            if (buf_pending(&l->link.in) > LINE_BYTES)
                upstream_back_off(l, "reply line is longer than %u bytes", LINE_BYTES);
            return;
        }
        if (line[0]) /* an empty line is a keepalive */
            upstream_handshake_take(l, line);
    }
    if (l->link.fd >= 0 && state_of(l) == UPSTREAM_CONNECTED) {
        upstream_stream_run(l);
        applier_flush_stats(&l->applier);
        if (l->owes_ack && state_of(l) == UPSTREAM_CONNECTED)
            upstream_stream_acknowledge(l);
    } else if (l->link.fd >= 0 && l->line == LINE_COPY && !l->loads && l->file.fd >= 0) {
        upstream_sync_take(l);
    }
}

void
upstream_read_spool(struct upstream *l)
{
    buf_compact(&l->link.in);
    if (!spool_take(&l->spool, &l->link.in)) {
        upstream_fail(l, "cannot read the writes stored during the full sync: %s", strerror(errno));
        return;
    }
    atomic_store(&l->sh->heard_ms, clock_ms()); /* a full spool does not read the socket */
    show_spool(l);
    come_after(l, 0.);
}

static void
receive_into_spool(struct upstream *l)
{
    const size_t n = spool_receive(&l->spool, l->link.fd);
    replicator_count(l->r, n, 0);
    if (n > 0)
        atomic_store(&l->sh->heard_ms, clock_ms());
    if (n > 0 && l->loads && !spool_has_room(&l->spool))
        log_warning("full sync: no room to store more than %lu bytes of new writes, so the primary "
                    "must keep the rest; free disk space or raise replica-full-sync-buffer-limit",
            (unsigned long)spool_bytes(&l->spool));
    show_spool(l);
    wait_for(l);
}

static void
receive(struct upstream *l)
{
    ssize_t n = connect_receive(&l->link, RECEIVE);
    if (n <= 0 && l->link.tls && tls_relay_fault(l->link.tls)[0]) {
        upstream_back_off(l, "%s", tls_relay_fault(l->link.tls));
    } else if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        upstream_fail(l, "%s%s", n == 0 ? "it has closed the connection" : strerror(errno),
            l->line == LINE_PING && !l->link.tls
                ? "; no data was received: if its port uses TLS, tls-replication must be yes"
                : "");
    } else if (n > 0) {
        replicator_count(l->r, (size_t)n, 0);
        atomic_store_explicit(&l->sh->heard_ms, clock_ms(), memory_order_relaxed);
        handle_input(l);
    }
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct upstream *l = io->data;
    (void)loop;
    if (state_of(l) == UPSTREAM_CONNECTING) {
        on_connected(l);
        return;
    }
    if (events & EV_WRITE)
        upstream_flush(l);
    if ((events & EV_READ) && l->spool.is_open)
        receive_into_spool(l);
    else if (events & EV_READ)
        receive(l);
}

static void
on_again(struct ev_loop *loop, ev_timer *t, int events)
{
    struct upstream *l = t->data;
    (void)loop;
    (void)events;
    handle_input(l);
    if (l->link.fd >= 0)
        wait_for(l);
}

/* ---- public functions ------------------------------------------------------------------------ */

struct upstream *
upstream_open(struct replicator *r)
{
    struct upstream *l = calloc(1, sizeof *l);
    if (!l)
        return NULL;
    l->r = r;
    l->sh = &r->sh->upstream;
    l->file.fd = -1;
    show_spool(l);
    upstream_ahead_drop(l);
    l->pause_ns = UPSTREAM_RETRY_NS;
    connect_open(&l->link, r, on_event, l);
    resp_parser_init(&l->parser);
    applier_open(&l->applier, r);
    ev_timer_init(&l->again, on_again, SOON_S, 0.);
    l->again.data = l;
    return l;
}

void
upstream_close(struct upstream *l)
{
    hang_up(l);
    applier_close(&l->applier);
    connect_close(&l->link);
    free(l);
}

static void
set_target(struct upstream *l, const struct replica_role *role, bool copies)
{
    hang_up(l);
    l->why[0] = '\0';
    l->link.to = *role;
    l->copies = copies;
    l->pause_ns = UPSTREAM_RETRY_NS;
    l->tried_ns = 0;
    upstream_set_state(l, UPSTREAM_CONNECT);
}

void
upstream_reconnect(struct upstream *l)
{
    const struct replica_role role = replica_role(l->r->sh);
    set_target(l, &role, false);
}

void
upstream_await_order(struct upstream *l)
{
    l->tried_ns = clock_ns();
    l->pause_ns = ORDER_NS;
}

void
upstream_clear_faults(struct upstream *l)
{
    atomic_store(&l->sh->needs_full_sync, 0);
    atomic_store(&l->sh->diverged_ms, 0);
    show_fault(l, "");
}

void
upstream_copy_from(
    struct upstream *l, const struct replica_role *member, uint64_t token, uint64_t end)
{
    l->copies_token = token;
    l->copies_end = end;
    set_target(l, member, true);
}

void
upstream_report(struct upstream *l, unsigned reaches)
{
    char bits[16];
    if (state_of(l) != UPSTREAM_CONNECTED || l->copies)
        return;
    snprintf(bits, sizeof bits, "%u", reaches);
    peer_request_add(
        &l->link.out, (const char *const[]){"REPLCONF", "kvstash-reaches", bits, NULL});
    upstream_flush(l);
}

void
upstream_disconnect(struct upstream *l)
{
    hang_up(l);
    upstream_set_state(l, UPSTREAM_NONE);
}

/* TCP doubles its pauses while the primary's machine does not answer, so it finds a dead link long
 * after the cluster has gone on. Such a link counts as down. It stays open, because it may recover,
 * and a new one would often need a full sync. A busy primary's kernel still answers. */
static void
note_reachability(struct upstream *l)
{
    const int fd = l->applier.session.fd; /* with TLS, link.fd is not the TCP socket */
    struct tcp_info tcp;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &tcp, &(socklen_t){sizeof tcp}) != 0)
        return;
    if (tcp.tcpi_retransmits + tcp.tcpi_probes == 0 || tcp.tcpi_last_ack_recv < UNREACHABLE_MS) {
        atomic_store(&l->sh->down_ms, 0);
    } else if (atomic_load(&l->sh->down_ms) == 0) {
        show_fault(l, "the primary's machine does not answer");
        atomic_store(&l->sh->down_ms, clock_ms());
    }
}

/* Sentinels drop a silent replica from the list, also if its stream is merely late. */
static int64_t
ack_period_ns(const struct upstream *l)
{
    return awaited_count(&l->r->engine) > 0 ? LISTED_ACK_NS : ACK_NS;
}

void
upstream_watch(struct upstream *l)
{
    int64_t now = clock_ns(), timeout_ms = config_number(&l->r->engine, PARAM_REPL_TIMEOUT) * 1000;
    if (state_of(l) == UPSTREAM_NONE)
        return;
    replica_trim(
        l->r->sh, &l->r->stream, (uint64_t)config_number(&l->r->engine, PARAM_REPL_BACKLOG_SIZE));
    bool settled = upstream_settle(l);
    if (settled && state_of(l) == UPSTREAM_CONNECTED && !l->copies)
        upstream_stream_check_damage(l);
    enum upstream_state state = state_of(l);
    if (state == UPSTREAM_CONNECTED && l->r->engine.cluster)
        note_reachability(l);
    if (!settled && !l->loads)
        return; /* an earlier link or process requested this load */
    if (client_entry_killed(&l->applier.session)) {
        upstream_fail(l, "connection closed by CLIENT KILL");
    } else if (state == UPSTREAM_CONNECT && votes_is_alone(&l->link.to)) {
        return; /* it has no primary */
    } else if (state == UPSTREAM_CONNECT && now - l->tried_ns >= l->pause_ns) {
        connect_now(l);
    } else if (state != UPSTREAM_CONNECT && settled && !upstream_is_ahead(l) &&
        now / 1000000 - atomic_load(&l->sh->heard_ms) > timeout_ms) {
        upstream_fail(l, "no data received within repl-timeout");
    } else if (state == UPSTREAM_CONNECTED &&
        (upstream_stream_check_fsync(l) || now - l->acked_ns >= ack_period_ns(l))) {
        upstream_stream_acknowledge(l);
    } else if (!settled && now - l->acked_ns >= ACK_NS) {
        l->acked_ns = now;
        buf_append_str(&l->link.out, "\n"); /* a keepalive while the snapshot loads */
        upstream_flush(l);
    }
}
