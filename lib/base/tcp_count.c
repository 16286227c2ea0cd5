/* tcp_count.c - see tcp_count.h. */
#include "lib/base/tcp_count.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <string.h>
#include <sys/ioctl.h>

#define COUNT_TRIES 1000 /* while the peer keeps sending */
#define TCP_ESTABLISHED 1
#define TCP_CLOSE_WAIT 8

/* It repeats until two readings agree. */
bool
tcp_count(int fd, uint32_t *read, uint32_t *sent)
{
    struct tcp_info before, now;
    int unread, unacked;
    socklen_t len = sizeof now;
    memset(&before, 0xFF, sizeof before);
    for (int i = 0; i < COUNT_TRIES; i++, before = now) {
        if (ioctl(fd, SIOCINQ, &unread) != 0 || ioctl(fd, SIOCOUTQ, &unacked) != 0 ||
            getsockopt(fd, IPPROTO_TCP, TCP_INFO, &now, &len) != 0 ||
            len < offsetof(struct tcp_info, tcpi_bytes_received) + sizeof now.tcpi_bytes_received)
            return false;
        if (now.tcpi_bytes_received != before.tcpi_bytes_received ||
            now.tcpi_bytes_acked != before.tcpi_bytes_acked || now.tcpi_state != before.tcpi_state)
            continue;
        bool ended = now.tcpi_state == TCP_CLOSE_WAIT; /* the FIN counts as a byte */
        *read = (uint32_t)now.tcpi_bytes_received - (uint32_t)unread - ended;
        *sent = (uint32_t)now.tcpi_bytes_acked + (uint32_t)unacked;
        return ended || now.tcpi_state == TCP_ESTABLISHED;
    }
    return false;
}

uint32_t
tcp_count_quiet_ms(int fd)
{
    struct tcp_info info = {0};
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    return info.tcpi_last_data_recv;
}
