/* listen_address.c - see listen_address.h. */
#include "lib/web/listen_address.h"

#include <errno.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/address.h"
#include "lib/base/decimal.h"
#include "lib/base/host_port.h"

#define HERE "127.0.0.1:"
#define ALL "0.0.0.0"

const char *
listen_address_split(const char *whole, char address[LISTEN_ADDRESS_MAX])
{
    const struct host_port at = host_port_split(whole);
    snprintf(address, LISTEN_ADDRESS_MAX, "%.*s", (int)at.host_len, at.host);
    return at.port;
}

const char *
listen_address_read(const char *text, size_t len, char whole[LISTEN_ADDRESS_MAX])
{
    static const char wrong[] = "it must be a port, address:port or [address]:port";
    char address[LISTEN_ADDRESS_MAX];
    int64_t n;
    if (len >= LISTEN_ADDRESS_MAX - sizeof HERE || memchr(text, '\0', len))
        return wrong;
    const char *implied = !memchr(text, ':', len) ? HERE : text[0] == ':' ? ALL : "";
    snprintf(whole, LISTEN_ADDRESS_MAX, "%s%.*s", implied, (int)len, text);
    const char *port = listen_address_split(whole, address);
    if (!decimal_read(port, strlen(port), &n) || n < 1 || n > 65535)
        return wrong;
    const char *host = address + (address[0] == '-'); /* YAML passes the address on to `bind` */
    bool is_any = strcmp(host, "*") == 0 || strcmp(host, "::*") == 0;
    bool bad = !(is_any || address_is_host(host, strlen(host))) || strpbrk(address, " []") ||
        (whole[0] != '[' && strchr(address, ':'));
    return bad ? wrong : NULL;
}

int
listen_address_open(
    const char *whole, listen_address_open_fn *open_socket, int backlog, const char **why)
{
    const struct addrinfo hints = {
        .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
    char address[LISTEN_ADDRESS_MAX];
    const char *port = listen_address_split(whole, address);
    const bool all = strcmp(address, "*") == 0;
    const char *const hosts[] = {all ? "::" : address, all ? "0.0.0.0" : NULL, NULL};
    int fd = -1;
    for (const char *const *host = hosts; *host && fd < 0; host++) {
        struct addrinfo *found;
        int error = getaddrinfo(*host, port, &hints, &found);
        if (error) {
            *why = gai_strerror(error);
            continue;
        }
        found->ai_flags = all ? AI_V4MAPPED : 0;
        fd = open_socket(found, backlog);
        *why = strerror(errno);
        freeaddrinfo(found);
    }
    return fd;
}
