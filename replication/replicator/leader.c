/* leader.c - the connection to the primary: its beginning, its input, its end (see leader.h). */
#include "replication/replicator/leader.h"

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
#include "replication/replicator/leader_link.h"
#include "replication/replicator/listed.h"
#include "replication/replicator/role.h"
#include "replication/replicator/say.h"
#include "replication/replicator/tls_client.h"
#include "runtime/config/config.h"

#define RECEIVE (64u << 10)
#define ORDER_NS 1000000000LL /* behind a promise to a sentinel its order comes */
#define AGAIN_MOST_NS 1000000000LL
#define REFUSED_LEAST_NS 500000000LL
#define REFUSED_MOST_NS (60 * 1000000000LL)
#define ACK_NS 1000000000LL
#define UNREACHABLE_MS 3000u
#define SOON_S 0.001
#define LINE_BYTES 4096u /* of a reply before the stream */

void
leader_set_state(struct leader *l, enum leader_state state)
{
    atomic_store(&l->sh->state, state);
    if (state == LEADER_CONNECTED)
        atomic_store(&l->sh->down_ms, 0);
    else if (atomic_load(&l->sh->down_ms) == 0)
        atomic_store(&l->sh->down_ms, clock_ms());
    if (state == LEADER_CONNECTED)
        role_note_link(l->r);
}

static enum leader_state
state_of(const struct leader *l)
{
    return (enum leader_state)atomic_load_explicit(&l->sh->state, memory_order_relaxed);
}

/* For INFO, whose lines end where the text has a control character. */
static void
show_fault(struct leader *l, const char *why)
{
    uint64_t next = atomic_load(&l->sh->fault_now) + 1;
    char *text = l->sh->fault[next % 2];
    snprintf(text, LEADER_FAULT, "%s", why);
    for (; *text; text++)
        *text = (unsigned char)*text < ' ' ? ' ' : *text;
    atomic_store(&l->sh->fault_now, next);
}

static void
show_spool(struct leader *l)
{
    const uint64_t bytes = spool_bytes(&l->spool);
    atomic_store(&l->sh->spooled, bytes);
    if (bytes > atomic_load(&l->sh->spooled_peak))
        atomic_store(&l->sh->spooled_peak, bytes);
}

/* ---- the link's end -------------------------------------------------------------------------- */

static void
hang_up(struct leader *l)
{
    applier_yield(&l->applier);
    ev_timer_stop(l->r->loop, &l->again);
    listed_end(l->r, &l->applier.session);
    connect_end(&l->link);
    copy_file_drop(&l->file, l->r);
    spool_close(&l->spool);
    show_spool(l);
    l->loads = false; /* what comes of the load is nobody's any more */
    resp_parser_destroy(&l->parser);
    resp_parser_init(&l->parser);
}

/* Told once for each reason in a row. */
static void
end_link(struct leader *l, int64_t most_ns, const char *format, __builtin_va_list ap)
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
    leader_set_state(l, LEADER_CONNECT);
}

void
leader_fail(struct leader *l, const char *format, ...)
{
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    end_link(l, AGAIN_MOST_NS, format, ap);
    __builtin_va_end(ap);
}

void
leader_refuse(struct leader *l, const char *format, ...)
{
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    if (l->pause_ns < REFUSED_LEAST_NS)
        l->pause_ns = REFUSED_LEAST_NS;
    end_link(l, REFUSED_MOST_NS, format, ap);
    __builtin_va_end(ap);
}

/* ---- out ------------------------------------------------------------------------------------- */

static void
wait_for(struct leader *l)
{
    bool runs = !l->loads && !ev_is_active(&l->again);
    bool reads = l->spool.is_open ? spool_has_room(&l->spool)
                                  : runs; /* else it waits in the socket */
    connect_wait(&l->link, (reads ? EV_READ : 0) | (buf_pending(&l->link.out) > 0 ? EV_WRITE : 0));
}

void
leader_flush(struct leader *l)
{
    fd_send(l->link.fd, &l->link.out); /* what is wrong shows when it is read */
    wait_for(l);
}

static void
come_after(struct leader *l, double seconds)
{
    ev_timer_stop(l->r->loop, &l->again);
    ev_timer_set(&l->again, seconds, 0.);
    ev_timer_start(l->r->loop, &l->again);
    wait_for(l);
}

void
leader_come_again(struct leader *l)
{
    come_after(l, SOON_S);
}

/* ---- connecting ------------------------------------------------------------------------------ */

static void
connect_now(struct leader *l)
{
    enum connect_begun begun = connect_begin(&l->link);
    if (begun == CONNECT_LATER)
        return;
    l->tried_ns = clock_ns();
    if (begun == CONNECT_FAILS) {
        leader_fail(l, "%s", l->link.why);
        return;
    }
    atomic_store(&l->sh->heard_ms, clock_ms());
    leader_set_state(l, LEADER_CONNECTING);
}

static void
on_connected(struct leader *l)
{
    if (!connect_is_up(&l->link)) {
        leader_fail(l, "%s", l->link.why);
        return;
    }
    leader_set_state(l, LEADER_HANDSHAKE);
    l->applier.session.fd = l->link.fd;
    listed_begin(l->r, &l->applier.session, SESSION_LEADER);
    if (config_yes(&l->r->engine, PARAM_TLS_REPLICATION) && !connect_secure(&l->link)) {
        leader_refuse(l, "cannot set up TLS (tls-replication): %s", l->link.why);
        return;
    }
    leader_handshake_begin(l);
    leader_flush(l);
}

/* ---- in -------------------------------------------------------------------------------------- */

static void
take(struct leader *l)
{
    while (l->link.fd >= 0 && state_of(l) != LEADER_CONNECTED && l->line != LINE_COPY) {
        char *line = connect_line(&l->link);
        if (!line) {
            if (buf_pending(&l->link.in) > LINE_BYTES)
                leader_refuse(l, "reply line is longer than %u bytes", LINE_BYTES);
            return;
        }
        if (line[0]) /* an empty one is a sign of life */
            leader_handshake_take(l, line);
    }
    if (l->link.fd >= 0 && state_of(l) == LEADER_CONNECTED) {
        leader_stream_run(l);
        applier_rest(&l->applier);
    } else if (l->link.fd >= 0 && l->line == LINE_COPY && !l->loads && l->file.fd >= 0) {
        leader_sync_take(l);
    }
}

void
leader_read_spool(struct leader *l)
{
    buf_compact(&l->link.in);
    if (!spool_take(&l->spool, &l->link.in)) {
        leader_fail(l, "cannot read the writes stored during the full sync: %s", strerror(errno));
        return;
    }
    atomic_store(&l->sh->heard_ms, clock_ms()); /* a full spool does not listen */
    show_spool(l);
    come_after(l, 0.);
}

static void
receive_into_spool(struct leader *l)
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
receive(struct leader *l)
{
    ssize_t n = connect_receive(&l->link, RECEIVE);
    if (n <= 0 && l->link.tls && tls_relay_fault(l->link.tls)[0]) {
        leader_refuse(l, "%s", tls_relay_fault(l->link.tls));
    } else if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        leader_fail(l, "%s%s", n == 0 ? "it has closed the connection" : strerror(errno),
            l->line == LINE_PING && !l->link.tls
                ? "; no data was received: if its port uses TLS, tls-replication must be yes"
                : "");
    } else if (n > 0) {
        replicator_count(l->r, (size_t)n, 0);
        atomic_store_explicit(&l->sh->heard_ms, clock_ms(), memory_order_relaxed);
        take(l);
    }
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct leader *l = io->data;
    (void)loop;
    if (state_of(l) == LEADER_CONNECTING) {
        on_connected(l);
        return;
    }
    if (events & EV_WRITE)
        leader_flush(l);
    if ((events & EV_READ) && l->spool.is_open)
        receive_into_spool(l);
    else if (events & EV_READ)
        receive(l);
}

static void
on_again(struct ev_loop *loop, ev_timer *t, int events)
{
    struct leader *l = t->data;
    (void)loop;
    (void)events;
    take(l);
    if (l->link.fd >= 0)
        wait_for(l);
}

/* ---- from outside ---------------------------------------------------------------------------- */

struct leader *
leader_open(struct replicator *r)
{
    struct leader *l = calloc(1, sizeof *l);
    if (!l)
        return NULL;
    l->r = r;
    l->sh = &r->sh->leader;
    l->file.fd = -1;
    show_spool(l);
    l->pause_ns = LEADER_AGAIN_NS;
    connect_open(&l->link, r, on_event, l);
    resp_parser_init(&l->parser);
    applier_open(&l->applier, r);
    ev_timer_init(&l->again, on_again, SOON_S, 0.);
    l->again.data = l;
    return l;
}

void
leader_close(struct leader *l)
{
    hang_up(l);
    applier_close(&l->applier);
    connect_close(&l->link);
    free(l);
}

static void
follow(struct leader *l, const struct replica_role *role, bool copies)
{
    hang_up(l);
    l->why[0] = '\0';
    l->link.to = *role;
    l->copies = copies;
    l->pause_ns = LEADER_AGAIN_NS;
    l->tried_ns = 0;
    leader_set_state(l, LEADER_CONNECT);
}

void
leader_follow(struct leader *l)
{
    const struct replica_role role = replica_role(l->r->sh);
    follow(l, &role, false);
}

void
leader_await_order(struct leader *l)
{
    l->tried_ns = clock_ns();
    l->pause_ns = ORDER_NS;
}

void
leader_forget(struct leader *l)
{
    atomic_store(&l->sh->begins_anew, 0);
    atomic_store(&l->sh->diverged_ms, 0);
    show_fault(l, "");
}

void
leader_copy_from(struct leader *l, const struct replica_role *member, uint64_t token, uint64_t end)
{
    l->copies_token = token;
    l->copies_end = end;
    follow(l, member, true);
}

void
leader_report(struct leader *l, unsigned reaches)
{
    char bits[16];
    if (state_of(l) != LEADER_CONNECTED || l->copies)
        return;
    snprintf(bits, sizeof bits, "%u", reaches);
    say_command(&l->link.out, (const char *const[]){"REPLCONF", "kvstash-reaches", bits, NULL});
    leader_flush(l);
}

void
leader_leave(struct leader *l)
{
    hang_up(l);
    leader_set_state(l, LEADER_NONE);
}

/* TCP doubles its pauses while the primary's machine does not answer, so it finds a dead link long
 * after the cluster has gone on. Such a link counts as down. It stays open, because it may recover,
 * and a new one would often need a full sync. A busy primary's kernel still answers. */
static void
note_reachability(struct leader *l)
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

void
leader_watch(struct leader *l)
{
    int64_t now = clock_ns(), timeout_ms = config_number(&l->r->engine, PARAM_REPL_TIMEOUT) * 1000;
    if (state_of(l) == LEADER_NONE)
        return;
    replica_trim(
        l->r->sh, &l->r->stream, (uint64_t)config_number(&l->r->engine, PARAM_REPL_BACKLOG_SIZE));
    bool settled = leader_settle(l);
    if (settled && state_of(l) == LEADER_CONNECTED && !l->copies)
        leader_stream_look_at_damage(l);
    enum leader_state state = state_of(l);
    if (state == LEADER_CONNECTED && l->r->engine.cluster)
        note_reachability(l);
    if (!settled && !l->loads)
        return; /* a load that was asked for before this process began */
    if (listed_killed(&l->applier.session)) {
        leader_fail(l, "connection closed by CLIENT KILL");
    } else if (state == LEADER_CONNECT && votes_is_alone(&l->link.to)) {
        return; /* it follows nobody */
    } else if (state == LEADER_CONNECT && now - l->tried_ns >= l->pause_ns) {
        connect_now(l);
    } else if (state != LEADER_CONNECT && settled &&
        now / 1000000 - atomic_load(&l->sh->heard_ms) > timeout_ms) {
        leader_fail(l, "no data received within repl-timeout");
    } else if (state == LEADER_CONNECTED &&
        (leader_stream_look_at_disk(l) || now - l->acked_ns >= ACK_NS)) {
        leader_stream_acknowledge(l);
    } else if (!settled && now - l->acked_ns >= ACK_NS) {
        l->acked_ns = now;
        buf_append_str(&l->link.out, "\n"); /* a sign of life while the copy is loaded */
        leader_flush(l);
    }
}
