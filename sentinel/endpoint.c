/* endpoint.c - see endpoint.h. */
#include "sentinel/endpoint.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/host_port.h"

#define KEPT 64u       /* cached names */
#define KEPT_MS 5000   /* a result is valid for this long, */
#define RENEW_MS 500   /* or this long if the address has failed, */
#define KEPT_FACTOR 10 /* but at least this many times the lookup's duration */

/* A name that was looked up. */
static struct known {
    char host[ENDPOINT_HOST], ip[INET6_ADDRSTRLEN]; /* ip "": it has no address */
    int64_t answered_ms, took_ms;
} known[KEPT];

/* Writes the first address as text, and frees all. */
static bool
take_first(struct addrinfo *found, char ip[INET6_ADDRSTRLEN])
{
    bool ok = getnameinfo(found->ai_addr, found->ai_addrlen, ip, INET6_ADDRSTRLEN, NULL, 0,
                  NI_NUMERICHOST) == 0;
    freeaddrinfo(found);
    return ok;
}

static bool
resolve_host(const char *host, int flags, char ip[INET6_ADDRSTRLEN])
{
    struct addrinfo *found, hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    return getaddrinfo(host, NULL, &hints, &found) == 0 && take_first(found, ip);
}

/* Returns the name's cache entry, or else the oldest entry. */
static struct known *
cache_entry_of(const char *host)
{
    struct known *oldest = known;
    for (struct known *k = known; k < known + KEPT; k++) {
        if (strcasecmp(k->host, host) == 0)
            return k;
        if (k->answered_ms < oldest->answered_ms)
            oldest = k;
    }
    return oldest;
}

/* Writes the host's first address as text. A cached result is valid for at least kept_ms. */
static bool
look_up(const char *host, bool names, int64_t kept_ms, char ip[INET6_ADDRSTRLEN])
{
    if (!host[0] || strlen(host) >= ENDPOINT_HOST)
        return false;
    if (resolve_host(host, AI_NUMERICHOST, ip))
        return true;
    if (!names)
        return false;
    struct known *k = cache_entry_of(host);
    int64_t began = clock_ms(), age_ms = began - k->answered_ms;
    if (strcasecmp(k->host, host) != 0 ||
        (age_ms >= kept_ms && age_ms >= k->took_ms * KEPT_FACTOR)) {
        *k = (struct known){.host = ""};
        if (!resolve_host(host, 0, k->ip))
            k->ip[0] = '\0';
        snprintf(k->host, sizeof k->host, "%s", host);
        k->answered_ms = clock_ms();
        k->took_ms = k->answered_ms - began;
    }
    if (k->ip[0])
        memcpy(ip, k->ip, sizeof k->ip);
    return k->ip[0] != '\0';
}

/* Files, events and address lists separate hosts by spaces and commas. */
static bool
is_host(const char *host)
{
    size_t n = strspn(host, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-:%");
    return n > 0 && n < ENDPOINT_HOST && host[n] == '\0';
}

enum endpoint_status
endpoint_set(struct endpoint *e, const char *host, int64_t port, bool names)
{
    *e = (struct endpoint){.port = (int)port};
    if (port < 0 || port > 65535)
        return ENDPOINT_BAD_PORT;
    if (!is_host(host))
        return ENDPOINT_UNKNOWN;
    snprintf(e->host, sizeof e->host, "%s", host);
    if (look_up(host, names, KEPT_MS, e->ip))
        return ENDPOINT_OK;
    e->ip[0] = '\0';
    return ENDPOINT_UNKNOWN;
}

void
endpoint_renew(struct endpoint *e)
{
    char ip[INET6_ADDRSTRLEN];
    if (look_up(e->host, true, RENEW_MS, ip))
        memcpy(e->ip, ip, sizeof ip);
}

bool
endpoint_renew_async(struct endpoint *e)
{
    /* A thread of the C library uses these until it has the answer, so they outlive the
     * caller's. */
    static const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    static char host[ENDPOINT_HOST]; /* "": no lookup is under way */
    static struct gaicb lookup;
    char ip[INET6_ADDRSTRLEN];
    if (!host[0]) {
        lookup = (struct gaicb){.ar_name = host, .ar_request = &hints};
        memcpy(host, e->host, sizeof host);
        if (getaddrinfo_a(GAI_NOWAIT, (struct gaicb *[]){&lookup}, 1, NULL) == 0)
            return false;
    } else if (gai_error(&lookup) == EAI_INPROGRESS) {
        return false;
    }
    bool is_wanted = strcmp(host, e->host) == 0;
    if (lookup.ar_result && take_first(lookup.ar_result, ip) && is_wanted)
        memcpy(e->ip, ip, sizeof ip);
    host[0] = '\0';
    return is_wanted;
}

bool
endpoint_is_same(const struct endpoint *a, const struct endpoint *b)
{
    return a->port == b->port &&
        ((a->ip[0] && strcmp(a->ip, b->ip) == 0) || strcasecmp(a->host, b->host) == 0);
}

bool
endpoint_is_host(const struct endpoint *e, const char *host, bool names)
{
    char ip[INET6_ADDRSTRLEN];
    if (strcasecmp(e->host, host) == 0 || strcmp(e->ip, host) == 0)
        return true;
    return look_up(host, names, KEPT_MS, ip) && strcmp(e->ip, ip) == 0;
}

const char *
endpoint_shown(const struct endpoint *e, bool names)
{
    return names || !e->ip[0] ? e->host : e->ip;
}

void
endpoint_text(const struct endpoint *e, bool names, char text[ENDPOINT_TEXT])
{
    const char *host = endpoint_shown(e, names);
    snprintf(text, ENDPOINT_TEXT, strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, e->port);
}

void
endpoint_host_of(const char *text, char ip[INET6_ADDRSTRLEN])
{
    const struct host_port at = host_port_split(text);
    snprintf(ip, INET6_ADDRSTRLEN, "%.*s", (int)(at.port ? at.host_len : 0), at.host);
}
