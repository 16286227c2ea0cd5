/* exporter_main.c - the exporter's process, which serves metrics and the status page over HTTP on
 * prometheus-listen.
 *
 * The loop waits for the site's descriptors and for the master's orders. In between it collects the
 * samples that the page at / shows of the last minutes.
 *
 * Process: exporter, one, if there is a prometheus-listen. Locks: those of pages.h and big_keys.h.
 * Crash: the listening socket is the master's, so new requests wait for the successor.
 * Fails: without memory for the HTTP server it exits, and the master tries again.
 */
#include <poll.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "telemetry/exporter/certificate.h"
#include "telemetry/exporter/health.h"
#include "telemetry/exporter/pages.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "runtime/server/process.h"

#define TURN_MS 250u /* the longest sleep */

/* Takes the samples that are due; returns ms until the next ones. */
static unsigned
collect_samples(struct exporter *x)
{
    unsigned history_ms = history_sample(&x->noted.history, &x->engine);
    unsigned big_ms = big_keys_step(&x->noted.big, &x->engine);
    hot_ranking_update(&x->noted.hot, &x->engine);
    large_clients_step(&x->noted.large, &x->engine);
    return history_ms < big_ms ? history_ms : big_ms;
}

static void
exporter_turn(struct exporter *x, const struct heritage *h)
{
    static unsigned http_ms; /* until the site wants to run */
    struct shm_slot_sh *slot = &h->region->slots[x->engine.slot];
    unsigned sleep_ms = collect_samples(x);
    int fd[2];
    health_note_progress(&x->engine);
    site_events(&x->site, fd);
    struct pollfd wait[] = {{.fd = fd[0], .events = POLLIN}, {.fd = fd[1], .events = POLLIN},
        {.fd = h->orders, .events = POLLIN}};
    sleep_ms = sleep_ms < TURN_MS ? sleep_ms : TURN_MS;
    if (http_ms < sleep_ms)
        sleep_ms = http_ms;
    poll(wait, sizeof wait / sizeof wait[0], (int)sleep_ms);
    http_ms = site_run(&x->site);
    process_turned(slot);
}

bool
exporter_main(const struct heritage *h, unsigned slot)
{
    static struct exporter x; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    bool opened = engine_open(&x.engine, h->region, slot);
    x.engine.tls = h->tls;
    bool tls = opened && config_yes(&x.engine, PARAM_PROMETHEUS_TLS) && h->tls;
    if (!opened || !pages_open(&x, h->metrics_listener, tls ? certificate_context : NULL, h->tls)) {
        log_warning("the exporter cannot start its HTTP server: out of memory or file descriptors; "
                    "retrying");
        _exit(1);
    }
    process_up(h, slot);
    while (process_orders(h) == PROCESS_GO_ON)
        exporter_turn(&x, h);
    site_close(&x.site);
    engine_close(&x.engine);
    process_end(h, slot);
}
