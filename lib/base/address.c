/* address.c - see address.h. */
#include "lib/base/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

void
address_text(const struct sockaddr_storage *a, char text[ADDRESS_TEXT])
{
    char host[INET6_ADDRSTRLEN] = "?";
    if (a->ss_family == AF_INET) {
        const struct sockaddr_in *four = (const void *)a;
        inet_ntop(AF_INET, &four->sin_addr, host, sizeof host);
        snprintf(text, ADDRESS_TEXT, "%s:%u", host, ntohs(four->sin_port));
    } else if (a->ss_family == AF_INET6) {
        const struct sockaddr_in6 *six = (const void *)a;
        inet_ntop(AF_INET6, &six->sin6_addr, host, sizeof host);
        snprintf(text, ADDRESS_TEXT, "[%s]:%u", host, ntohs(six->sin6_port));
    } else {
        snprintf(text, ADDRESS_TEXT, "the unix socket");
    }
}

bool
address_ends(int fd, char local[ADDRESS_TEXT], char peer[ADDRESS_TEXT])
{
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    if (getsockname(fd, (struct sockaddr *)&a, &len) != 0)
        return false;
    if (a.ss_family == AF_UNIX) {
        const struct sockaddr_un *path = (const void *)&a;
        snprintf(local, ADDRESS_TEXT, "%.60s:0", path->sun_path);
        memcpy(peer, local, ADDRESS_TEXT);
        return true;
    }
    address_text(&a, local);
    len = sizeof a;
    if (getpeername(fd, (struct sockaddr *)&a, &len) != 0)
        return false;
    address_text(&a, peer);
    return true;
}

bool
address_is_ip(const char *text)
{
    struct in6_addr any;
    return inet_pton(AF_INET, text, &any) == 1 || inet_pton(AF_INET6, text, &any) == 1;
}

bool
address_is_host(const char *text, size_t len)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789-._";
    char host[256];
    size_t bracket = len > 2 && text[0] == '[' && text[len - 1] == ']';
    if (len == 0 || len >= sizeof host || memchr(text, '\0', len))
        return false;
    memcpy(host, text + bracket, len - 2 * bracket);
    host[len - 2 * bracket] = '\0';
    if (!strchr(host, ':'))
        return !host[strspn(host, letters)];
    host[strcspn(host, "%")] = '\0';
    return address_is_ip(host);
}
