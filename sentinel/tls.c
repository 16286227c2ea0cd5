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
#include "lib/base/tls/tls_context.h"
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
    int64_t told_ms; /* when the log was last told that a certificate ends */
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

/* A whole file; its length, -1 with errno. */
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

/* Connections that have the old one go on with it. */
static void
replace(SSL_CTX **place, SSL_CTX *next)
{
    SSL_CTX_free(*place);
    *place = next;
}

bool
tls_open(struct sentinel *s, char *why, size_t size)
{
    const struct settings *x = &s->settings;
    struct tls *t = settings_of(s);
    struct tls next = {0};
    struct tls_fault fault;
    bool asks = x->tls_links || x->tls_server || (s->node && x->tls_port);
    if (!x->tls_port && !asks && !x->page_tls)
        return true;
    struct tls_material *m = need(sizeof *m);
    bool good = collect(t, m, why, size);
    if (good) {
        next.server = x->tls_port ? tls_context_make(m, &fault) : NULL;
        next.client = asks ? tls_context_make_client(m, &fault) : NULL;
        next.page = x->page_tls ? tls_context_make(m, &fault) : NULL;
        good = !next.server == !x->tls_port && !next.client == !asks && !next.page == !x->page_tls;
        if (!good)
            snprintf(why, size, "%s '%s' %s", parts[fault.part].name,
                t->value[fault.part] ? t->value[fault.part] : "", fault.why);
    }
    if (next.page)
        https_prepare(next.page);
    replace(good ? &t->server : &next.server, good ? next.server : NULL);
    replace(good ? &t->client : &next.client, good ? next.client : NULL);
    replace(good ? &t->page : &next.page, good ? next.page : NULL);
    OPENSSL_cleanse(m, sizeof *m);
    free(m);
    return good;
}

void
tls_read_anew(struct sentinel *s)
{
    char why[PATH_MAX + TLS_PEM_WHY_MAX];
    if (!tls_open(s, why, sizeof why))
        log_warning("TLS reload failed, keeping the current certificate: %s", why);
    else if (s->tls->server || s->tls->client || s->tls->page)
        log_notice("TLS: certificate and key were reloaded");
    s->tls->told_ms = 0;
}

bool
tls_ends(const struct sentinel *s, char text[TLS_ENDS_TEXT])
{
    SSL_CTX *const all[] = {s->tls->server, s->tls->client, s->tls->page};
    time_t now = time(NULL), end = 0;
    char day[32];
    struct tm tm;
    for (unsigned i = 0; i < sizeof all / sizeof *all; i++) {
        const X509 *x = all[i] ? SSL_CTX_get0_certificate(all[i]) : NULL;
        time_t one = x ? tls_certificate_end(x) : 0;
        end = one && (!end || one < end) ? one : end;
    }
    if (!end || end - now > TLS_WARN_S)
        return false;
    strftime(day, sizeof day, "%Y-%m-%d %H:%M:%S", gmtime_r(&end, &tm));
    snprintf(text, TLS_ENDS_TEXT,
        "this sentinel's certificate %s on %s UTC: replace it and send SIGHUP",
        end > now ? "expires" : "expired", day);
    return true;
}

void
tls_turn(struct sentinel *s)
{
    char text[TLS_ENDS_TEXT];
    if (s->tls->told_ms && clock_ms() - s->tls->told_ms < DAY_MS)
        return;
    s->tls->told_ms = clock_ms();
    if (tls_ends(s, text))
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

/* Those of a cluster's nodes all speak as `tls-cluster` says, whatever their servers do. */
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
