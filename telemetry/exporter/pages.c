/* pages.c - see pages.h. */
#include "telemetry/exporter/pages.h"

#include <string.h>

#include "lib/base/decimal.h"
#include "lib/web/mhd.h"
#include "telemetry/exporter/access.h"
#include "telemetry/exporter/exposition.h"
#include "telemetry/exporter/health.h"
#include "runtime/server/usage.h"
#include "telemetry/exporter/alarms.h"
#include "lib/base/xassert.h"

/* files.S */
extern const char exporter_html[], exporter_html_end[], exporter_js[], exporter_js_end[];

/* ---- pages ----------------------------------------------------------------------------------- */

static unsigned
page_metrics(struct site *s, struct MHD_Connection *c, const struct page *p, const char **type)
{
    struct exporter *x = s->owner;
    enum metric_form form = site_form(c);
    (void)p;
    usage_publish(&x->engine);
    exposition_write(&s->text, &x->engine, form);
    *type = metric_text_type(form);
    return MHD_HTTP_OK;
}

/* Reads a numeric argument of the URL; 0 if it is absent. False: it is not a number. */
static bool
read_number(struct MHD_Connection *c, const char *name, int64_t *n)
{
    const char *text = mhd.lookup_connection_value(c, MHD_GET_ARGUMENT_KIND, name);
    *n = 0;
    return !text || (decimal_read(text, strlen(text), n) && *n >= 0);
}

/* A browser that has samples of this exporter names the next one that it needs. */
static unsigned
page_status(struct site *s, struct MHD_Connection *c, const struct page *p, const char **type)
{
    struct exporter *x = s->owner;
    int64_t begun, from;
    (void)p;
    (void)type;
    if (!read_number(c, "begun", &begun) || !read_number(c, "from", &from)) {
        buf_append_str(&s->text, "'begun' and 'from' must be numbers from an earlier response\n");
        return MHD_HTTP_BAD_REQUEST;
    }
    bool knows = begun == x->noted.history.begun_ms;
    bool clients = site_judge(s, c, (const char *const[]){"client", "list"}) == ACCESS_GIVEN;
    status_write(&s->text, &x->engine, &x->noted, knows ? (uint64_t)from : 0, clients);
    return MHD_HTTP_OK;
}

static void
put_alarm(struct buf *html, const char *text)
{
    buf_append_str(html, "<li>");
    for (; *text; text++)
        if (*text == '<' || *text == '&')
            buf_append_str(html, *text == '<' ? "&lt;" : "&amp;");
        else
            buf_append(html, text, 1);
    buf_append_str(html, "</li>");
}

/* The page comes with its alarms, for readers that run no script, such as curl. */
static unsigned
page_main(struct site *s, struct MHD_Connection *c, const struct page *p, const char **type)
{
    static const char list[] = "<ul id=\"alarms\" role=\"alert\">";
    struct exporter *x = s->owner;
    const char *at = memmem(p->text, (size_t)(p->end - p->text), list, strlen(list));
    struct verdict v;
    health_judge(&x->engine, &v);
    json_t *alarms = alarms_collect(&x->engine, &v);
    verdict_destroy(&v);
    (void)c;
    (void)type;
    xassert(at);
    at += strlen(list);
    buf_append(&s->text, p->text, (size_t)(at - p->text));
    for (size_t i = 0; i < json_array_size(alarms); i++)
        put_alarm(&s->text, json_string_value(json_array_get(alarms, i)));
    buf_append(&s->text, at, (size_t)(p->end - at));
    json_decref(alarms);
    return MHD_HTTP_OK;
}

static unsigned
page_health(struct site *s, struct MHD_Connection *c, const struct page *p, const char **type)
{
    const struct exporter *x = s->owner;
    (void)c;
    (void)p;
    (void)type;
    return health_is_live(&x->engine, &s->text) ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE;
}

static unsigned
page_ready(struct site *s, struct MHD_Connection *c, const struct page *p, const char **type)
{
    struct exporter *x = s->owner;
    struct verdict v;
    (void)c;
    (void)p;
    (void)type;
    health_judge(&x->engine, &v);
    verdict_write(&v, &s->text);
    const unsigned status = v.is_ready ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE;
    verdict_destroy(&v);
    return status;
}

static const struct page pages[] = {
    {"/metrics", PAGE_PLAIN, page_metrics, {"info"}, NULL, NULL},
    {"/health", PAGE_PLAIN, page_health, {NULL}, NULL, NULL},
    {"/ready", PAGE_PLAIN, page_ready, {NULL}, NULL, NULL},
    {"/status", PAGE_JSON, page_status, {"slowlog", "get"}, NULL, NULL},
    {"/", "text/html; charset=utf-8", page_main, {"slowlog", "get"}, exporter_html,
        exporter_html_end},
    {"/page.js", "text/javascript; charset=utf-8", site_file, {NULL}, exporter_js, exporter_js_end},
    SITE_SHARED,
    {NULL, NULL, NULL, {NULL}, NULL, NULL},
};

static enum access
judge_access(void *exporter, const struct reader *r, const char *const command[2])
{
    struct exporter *x = exporter;
    return access_of(&x->engine, r, command);
}

static bool
pages_audits(void *exporter)
{
    const struct exporter *x = exporter;
    return config_yes(&x->engine, PARAM_ACL_AUDIT);
}

bool
pages_open(struct exporter *x, int listener, https_context *context, void *arg)
{
    x->site.owner = x;
    x->site.pages = pages;
    x->site.places = "/, /metrics, /health and /ready";
    x->site.judge = judge_access;
    x->site.audits = pages_audits;
    return site_open(&x->site, listener, context, arg);
}
