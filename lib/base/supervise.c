/* supervise.c - messages to systemd's socket; upstart's stop (see supervise.h). */
#include "lib/base/supervise.h"

#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/clock.h"

#define EXTEND_US 30000000 /* from each message on */

enum { UPSTART, SYSTEMD, AUTO, NO }; /* as the parameter's words stand in its row */

static int64_t supervisor = NO;

static void
notify_systemd(const char *text)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    if (supervisor != SYSTEMD || !path || strlen(path) >= sizeof a.sun_path || strlen(path) < 2)
        return;
    memcpy(a.sun_path, path, strlen(path));
    if (a.sun_path[0] == '@')
        a.sun_path[0] = '\0'; /* an abstract name */
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    ssize_t n = sendto(fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT, (struct sockaddr *)&a,
        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path)));
    (void)n;
    close(fd);
}

void
supervise_begin(int64_t mode)
{
    supervisor = mode != AUTO     ? mode
        : getenv("NOTIFY_SOCKET") ? SYSTEMD
        : getenv("UPSTART_JOB")   ? UPSTART
                                  : NO;
}

void
supervise_already_ready(void)
{
    supervisor = supervisor == UPSTART ? NO : supervisor;
}

void
supervise_ready(const char *status)
{
    char text[256];
    snprintf(text, sizeof text, "READY=1\nMAINPID=%d\nSTATUS=%s\n", (int)getpid(), status);
    notify_systemd(text);
    if (supervisor == UPSTART)
        raise(SIGSTOP);
    supervisor = supervisor == UPSTART ? NO : supervisor;
}

void
supervise_reloading(void)
{
    char text[128];
    snprintf(text, sizeof text, "RELOADING=1\nMONOTONIC_USEC=%ld\n", (long)(clock_ns() / 1000));
    notify_systemd(text);
}

void
supervise_ending(void)
{
    notify_systemd("STOPPING=1\nSTATUS=Saving, then shutting down\n");
}

void
supervise_extend(const char *status)
{
    char text[256];
    snprintf(text, sizeof text, "EXTEND_TIMEOUT_USEC=%d\nSTATUS=%s\n", EXTEND_US, status);
    notify_systemd(text);
}
