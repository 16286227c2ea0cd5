/* pages.c - see pages.h. */
#include "sentinel/front/pages.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "sentinel/front/client.h"
#include "sentinel/front/commands.h"
#include "sentinel/front/metrics.h"
#include "sentinel/front/ready.h"
#include "sentinel/need.h"
#include "sentinel/front/status.h"
#include "sentinel/tls.h"
#include "sentinel/front/users.h"
#include "lib/web/mhd.h"
#include "lib/web/listen_address.h"
#include "lib/web/site.h"

#define BACKLOG 16
#define SITE_EVENTS 2

struct pages {
    struct site site;
    int listener;
    ev_io io[SITE_EVENTS];
    ev_timer timer;
    struct elections elections;
};

/* files.S */
extern const char sentinel_html[], sentinel_html_end[], sentinel_css[], sentinel_css_end[],
    sentinel_js[], sentinel_js_end[];

/* ---- pages ----------------------------------------------------------------------------------- */

static unsigned
page_metrics(struct site *site, struct MHD_Connection *c, const struct page *p, const char **type)
{
    enum metric_form form = site_form(c);
    (void)p;
    metrics_write(&site->text, site->owner, form);
    *type = metric_text_type(form);
    return MHD_HTTP_OK;
}

/* Any reply proves that the event loop runs. */
static unsigned
page_health(struct site *site, struct MHD_Connection *c, const struct page *p, const char **type)
{
    (void)c;
    (void)p;
    (void)type;
    buf_append_str(&site->text, "ok\n");
    return MHD_HTTP_OK;
}

static unsigned
page_ready(struct site *site, struct MHD_Connection *c, const struct page *p, const char **type)
{
    const char *why = ready_why_not(site->owner);
    (void)c;
    (void)p;
    (void)type;
    buf_printf(&site->text, "%s\n", why ? why : "ok");
    return why ? MHD_HTTP_SERVICE_UNAVAILABLE : MHD_HTTP_OK;
}

static unsigned
page_status(struct site *site, struct MHD_Connection *c, const struct page *p, const char **type)
{
    struct sentinel *s = site->owner;
    (void)c;
    (void)p;
    (void)type;
    status_write(&site->text, s, &s->pages->elections);
    return MHD_HTTP_OK;
}

#define SHOWS                                                                                      \
    {                                                                                              \
        "sentinel", "masters"                                                                      \
    }
static const struct page pages[] = {
    {"/metrics", PAGE_PLAIN, page_metrics, {"info"}, NULL, NULL},
    {"/health", PAGE_PLAIN, page_health, {NULL}, NULL, NULL},
    {"/ready", PAGE_PLAIN, page_ready, {NULL}, NULL, NULL},
    {"/status", PAGE_JSON, page_status, SHOWS, NULL, NULL},
    {"/", "text/html; charset=utf-8", site_file, SHOWS, sentinel_html, sentinel_html_end},
    {"/groups.css", "text/css; charset=utf-8", site_file, {NULL}, sentinel_css, sentinel_css_end},
    {"/groups.js", "text/javascript; charset=utf-8", site_file, {NULL}, sentinel_js,
        sentinel_js_end},
    SITE_SHARED,
    {NULL, NULL, NULL, {NULL}, NULL, NULL},
};

static enum access
judge(void *owner, const struct reader *r, const char *const command[2])
{
    const struct sentinel *s = owner;
    const struct acl_user *standard = user_find(s, "default");
    const struct acl_user *u = r->name && r->name[0] ? user_find(s, r->name) : standard;
    if (!r->proven && !r->here && !s->settings.open && (standard->flags & ACL_USER_NOPASS))
        return ACCESS_PROTECTED;
    bool known = u &&
        (r->proven && !r->name ? u->flags & ACL_USER_ON : user_accepts_password(u, r->password));
    if (!known)
        return ACCESS_UNKNOWN;
    return user_may_run(u, command_find(command[0], command[1]), NULL) ? ACCESS_GIVEN
                                                                       : ACCESS_DENIED;
}

static bool
pages_audits(void *owner)
{
    const struct sentinel *s = owner;
    return s->settings.audits;
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void
run(struct pages *p, struct ev_loop *loop)
{
    elections_look(&p->elections, p->site.owner); /* the site wants to run each second */
    p->timer.repeat = (double)(site_run(&p->site) + 1) / 1000;
    ev_timer_again(loop, &p->timer);
}

static void
ready(struct ev_loop *loop, ev_io *io, int events)
{
    (void)events;
    run(io->data, loop);
}

static void
waited(struct ev_loop *loop, ev_timer *timer, int events)
{
    (void)events;
    run(timer->data, loop);
}

/* ---- the module ------------------------------------------------------------------------------ */

/* The listening socket; -1 with the reason. */
static int
listen_at(const char *place, char *why, size_t size)
{
    const char *error;
    int fd = listen_address_open(place, clients_listen, BACKLOG, &error);
    if (fd < 0)
        snprintf(why, size, "cannot listen on %s: %s; correct prometheus-listen", place, error);
    return fd;
}

static SSL_CTX *
context(void *sentinel)
{
    return tls_page(sentinel);
}

bool
pages_open(struct sentinel *s, char *why, size_t size)
{
    int fd[SITE_EVENTS];
    if (!s->settings.page)
        return true;
    const char *missing = mhd_load();
    if (missing) {
        snprintf(why, size, "prometheus-listen needs libmicrohttpd; install it: %s", missing);
        return false;
    }
    struct pages *p = s->pages = need(sizeof *p);
    p->site = (struct site){
        .owner = s, .pages = pages, .places = "/, /metrics, /health and /ready", .judge = judge};
    p->site.audits = pages_audits;
    p->listener = listen_at(s->settings.page, why, size);
    if (p->listener < 0)
        return false;
    if (!site_open(&p->site, p->listener, s->settings.page_tls ? context : NULL, s)) {
        snprintf(why, size, "cannot serve prometheus-listen: out of memory or file descriptors");
        return false;
    }
    site_events(&p->site, fd);
    for (unsigned i = 0; i < SITE_EVENTS; i++) {
        ev_io_init(&p->io[i], ready, fd[i], EV_READ);
        p->io[i].data = p;
        if (fd[i] >= 0)
            ev_io_start(s->loop, &p->io[i]);
    }
    ev_timer_init(&p->timer, waited, 0, 0); /* first runs when startup is complete */
    p->timer.data = p;
    ev_timer_start(s->loop, &p->timer);
    log_notice("serving the status page and metrics at http%s://%s/",
        s->settings.page_tls ? "s" : "", s->settings.page);
    return true;
}

void
pages_close(struct sentinel *s)
{
    struct pages *p = s->pages;
    if (!p)
        return;
    for (unsigned i = 0; i < SITE_EVENTS; i++)
        ev_io_stop(s->loop, &p->io[i]);
    ev_timer_stop(s->loop, &p->timer);
    site_close(&p->site);
    close(p->listener);
    free(p);
    s->pages = NULL;
}
