/* tls.c - see tls.h. */
#include "sentinel/tls.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/tls/tls_check.h"
#include "lib/base/tls/tls_watch.h"
#include "sentinel/need.h"
#include "lib/web/https.h"

#define DAY_MS 86400000

enum kind { FILE_NAME, TEXT };

/* In the order of enum tls_part. */
static const struct {
    const char *name;
    enum kind kind;
} parts[TLS_PARTS] = {
    [TLS_CERT] = {"tls-cert-file", FILE_NAME},
    [TLS_KEY] = {"tls-key-file", FILE_NAME},
    [TLS_PASSWORD] = {"tls-key-file-pass", TEXT},
    [TLS_TRUSTED] = {"tls-ca-cert-file", FILE_NAME},
    [TLS_DH_PARAMS] = {"tls-dh-params-file", FILE_NAME},
    [TLS_PROTOCOLS] = {"tls-protocols", TEXT},
    [TLS_CIPHERS] = {"tls-ciphers", TEXT},
    [TLS_SUITES] = {"tls-ciphersuites", TEXT},
    [TLS_CLIENT_CERT] = {"tls-client-cert-file", FILE_NAME},
    [TLS_CLIENT_KEY] = {"tls-client-key-file", FILE_NAME},
    [TLS_CLIENT_PASSWORD] = {"tls-client-key-file-pass", TEXT},
};

struct tls {
    char *value[TLS_PARTS];
    enum tls_clients clients;
    bool own_order;
    SSL_CTX *server, *client, *page;
    struct tls_material *in_use; /* the texts of these contexts; NULL: there are none */
    struct tls_expiry expiry;    /* of their certificates */
    struct tls_watch watch;
    int64_t reload_s; /* tls-auto-reload-interval */
    int64_t told_ms;  /* when the expiry was last logged */
};

static struct tls *
settings_of(struct sentinel *s)
{
    if (!s->tls) {
        s->tls = need(sizeof *s->tls);
        s->tls->clients = TLS_CLIENTS_PROVE;
    }
    return s->tls;
}

bool
tls_set(struct sentinel *s, const char *name, const char *value, char *why, size_t size)
{
    struct tls *t = settings_of(s);
    for (unsigned i = 0; i < TLS_PARTS; i++) {
        if (strcasecmp(parts[i].name, name) == 0) {
            need_replace(&t->value[i], value);
            return true;
        }
    }
    bool yes = strcasecmp(value, "yes") == 0, no = strcasecmp(value, "no") == 0;
    if (strcasecmp(name, "tls-auth-clients") == 0) {
        t->clients = yes ? TLS_CLIENTS_PROVE : no ? TLS_CLIENTS_UNKNOWN : TLS_CLIENTS_MAY_PROVE;
        yes |= strcasecmp(value, "optional") == 0;
    } else if (strcasecmp(name, "tls-ca-cert-dir") == 0) {
        snprintf(
            why, size, "a sentinel reads CA certificates from a single file: use tls-ca-cert-file");
        return false;
    } else {
        t->own_order = yes;
    }
    if (!yes && !no)
        snprintf(why, size, "'%.64s' is not a valid value", value);
    return yes || no;
}

void
tls_set_reload_interval(struct sentinel *s, int64_t seconds)
{
    settings_of(s)->reload_s = seconds;
}

/* Reads a whole file. Returns its length, or -1 with errno. */
static ssize_t
read_whole(const char *path, char *to, size_t room)
{
    FILE *f = fopen(path, "re");
    if (!f)
        return -1;
    size_t n = fread(to, 1, room, f);
    bool bad = ferror(f) || (n == room && fgetc(f) != EOF);
    fclose(f);
    if (!bad)
        return (ssize_t)n;
    errno = EFBIG;
    return -1;
}

static bool
collect(const struct tls *t, struct tls_material *m, char *why, size_t size)
{
    char *text = need(TLS_TEXT_MAX);
    bool good = true;
    m->clients = t->clients;
    m->own_order = t->own_order;
    for (unsigned i = 0; i < TLS_PARTS && good; i++) {
        const char *value = t->value[i] ? t->value[i] : "";
        ssize_t n = (ssize_t)strlen(value);
        if (parts[i].kind == FILE_NAME && n > 0) {
            n = read_whole(value, text, TLS_TEXT_MAX);
            value = text;
        }
        good = n >= 0 && tls_material_add(m, value, (size_t)n);
        if (!good)
            snprintf(why, size, "%s '%s' cannot be read: %s", parts[i].name, t->value[i],
                strerror(errno));
    }
    OPENSSL_cleanse(text, TLS_TEXT_MAX);
    free(text);
    return good;
}

static void
free_material(struct tls_material *m)
{
    if (m)
        OPENSSL_cleanse(m, tls_material_bytes(m));
    free(m);
}

static bool
explain_fault(const struct tls *t, const struct tls_fault *fault, char *why, size_t size)
{
    snprintf(why, size, "%s '%s' %s", parts[fault->part].name,
        t->value[fault->part] ? t->value[fault->part] : "", fault->why);
    return false;
}

static bool
needs_client(const struct sentinel *s)
{
    return s->settings.tls_links || s->settings.tls_server || (s->node && s->settings.tls_port);
}

static bool
needs_tls(const struct sentinel *s)
{
    return s->settings.tls_port || s->settings.page_tls || needs_client(s);
}

/* Connections that have the old one go on with it. */
static void
replace(SSL_CTX **place, SSL_CTX *next)
{
    SSL_CTX_free(*place);
    *place = next;
}

/* Replaces all contexts, or none. A renewal is a reload that no operator has asked for. */
static bool
use_material(struct sentinel *s, const struct tls_material *m, bool renewal, char *why, size_t size)
{
    const struct settings *x = &s->settings;
    struct tls *t = s->tls;
    struct tls_fault fault;
    SSL_CTX *server = NULL, *client = NULL, *page = NULL;
    bool good = (!x->tls_port || (server = tls_context_make(m, &fault))) &&
        (!needs_client(s) || (client = tls_context_make_client(m, &fault))) &&
        (!x->page_tls || (page = tls_context_make(m, &fault)));
    if (good && renewal)
        good = tls_check_renewal(m, t->in_use, &fault) &&
            tls_check(server ?: page ?: client, m, t->in_use, &fault);
    if (!good) {
        SSL_CTX_free(server);
        SSL_CTX_free(client);
        SSL_CTX_free(page);
        return explain_fault(t, &fault, why, size);
    }
    if (page)
        https_prepare(page);
    replace(&t->server, server);
    replace(&t->client, client);
    replace(&t->page, page);
    if (t->in_use)
        log_notice("TLS: certificate and key were reloaded");
    free_material(t->in_use);
    t->in_use = memcpy(need(sizeof *m), m, tls_material_bytes(m));
    t->expiry = tls_expiry_of(m);
    t->told_ms = 0;
    return true;
}

bool
tls_open(struct sentinel *s, char *why, size_t size)
{
    const struct tls *t = settings_of(s);
    if (!needs_tls(s))
        return true;
    struct tls_material *m = need(sizeof *m);
    const bool good = collect(t, m, why, size) && use_material(s, m, false, why, size);
    free_material(m);
    return good;
}

void
tls_reload_files(struct sentinel *s)
{
    char why[PATH_MAX + TLS_PEM_WHY_MAX];
    if (!tls_open(s, why, sizeof why))
        log_warning("TLS reload failed, keeping the current certificate: %s", why);
}

static void
reload_if_renewed(struct sentinel *s)
{
    struct tls *t = s->tls;
    char why[PATH_MAX + TLS_PEM_WHY_MAX];
    if (!t->in_use || !needs_tls(s) || !tls_watch_is_due(&t->watch, t->reload_s, clock_ms()))
        return;
    struct tls_material *m = need(sizeof *m);
    const bool readable = collect(t, m, why, sizeof why);
    if (tls_watch_has_change(&t->watch, readable ? m : NULL, t->in_use) &&
        !(readable && use_material(s, m, true, why, sizeof why)))
        tls_watch_warn(&t->watch, why);
    free_material(m);
}

struct tls_expiry
tls_dates(const struct sentinel *s)
{
    return needs_tls(s) ? s->tls->expiry : (struct tls_expiry){0};
}

bool
tls_expiry_warning(const struct sentinel *s, char text[TLS_WARNING_TEXT])
{
    const struct tls_expiry expiry = tls_dates(s);
    const time_t now = time(NULL), end = tls_expiry_own(&expiry);
    char day[32];
    struct tm tm;
    if (!end || end - now > TLS_WARN_S || (s->tls->reload_s && !tls_expiry_is_near(&expiry, now)))
        return false;
    strftime(day, sizeof day, "%Y-%m-%d %H:%M:%S", gmtime_r(&end, &tm));
    snprintf(text, TLS_WARNING_TEXT,
        "this sentinel's certificate %s on %s UTC: replace it and send SIGHUP",
        end > now ? "expires" : "expired", day);
    return true;
}

void
tls_turn(struct sentinel *s)
{
    char text[TLS_WARNING_TEXT];
    reload_if_renewed(s);
    if (s->tls->told_ms && clock_ms() - s->tls->told_ms < DAY_MS)
        return;
    if (!tls_expiry_warning(s, text))
        return;
    s->tls->told_ms = clock_ms();
    log_warning("%s", text);
}

SSL_CTX *
tls_server(const struct sentinel *s)
{
    return s->tls->server;
}

SSL_CTX *
tls_page(const struct sentinel *s)
{
    return s->tls->page;
}

SSL_CTX *
tls_client(const struct sentinel *s)
{
    return s->settings.tls_links ? s->tls->client : NULL;
}

/* The sentinels of a cluster use TLS according to `tls-cluster`, whatever their servers do. */
SSL_CTX *
tls_sentinels(const struct sentinel *s)
{
    return !s->node ? tls_client(s) : s->settings.tls_port ? s->tls->client : NULL;
}

SSL_CTX *
tls_any(const struct sentinel *s)
{
    return s->tls->client;
}

const char *
tls_file(const struct sentinel *s, const char *name)
{
    for (unsigned i = 0; i < TLS_PARTS; i++)
        if (strcmp(parts[i].name, name) == 0 && s->tls->value[i])
            return s->tls->value[i];
    return "";
}
