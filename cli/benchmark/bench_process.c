/* bench_process.c - which process of this machine a server is (see bench_process.h).
 *
 * Over a unix socket the kernel names the process that listens, with its number here; the last of the numbers that it has in its
 * namespaces must be the one that it tells, else something stands between. Over TCP the process of that number must have the listening
 * socket open. Sources: unix(7), proc(5).
 */
#include "cli/benchmark/bench_process.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LISTENING 0x0au /* TCP_LISTEN in /proc/net/tcp */

/* The number that a process has for itself; 0: it is not there. */
static pid_t
own_number(pid_t pid)
{
    char path[64], line[512];
    int own = 0;
    snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
    FILE *f = fopen(path, "re");
    while (f != NULL && own == 0 && fgets(line, sizeof line, f) != NULL)
        if (strncmp(line, "NSpid:", 6) == 0)
            own = atoi(strrchr(line, '\t') + 1);
    if (f != NULL)
        fclose(f);
    return own;
}

static pid_t
find_unix(int fd, pid_t told, char *why)
{
    struct ucred peer = { .pid = 0 };
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof peer }) == 0 && peer.pid > 0 && own_number(peer.pid) == told)
        return peer.pid;
    snprintf(why, BENCH_PROCESS_WHY_MAX, "the process listening on its socket is not visible from here, or is not the server");
    return 0;
}

/* Does the process have this socket open? -1: its files may not be seen. */
static int
has_socket(pid_t pid, unsigned long inode)
{
    char path[384], want[48], link[48];
    int found = 0;
    const struct dirent *d;
    snprintf(want, sizeof want, "socket:[%lu]", inode);
    snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
    DIR *files = opendir(path);
    if (files == NULL)
        return errno == EACCES ? -1 : 0;
    while (found == 0 && (d = readdir(files)) != NULL) {
        snprintf(path, sizeof path, "/proc/%d/fd/%s", (int)pid, d->d_name);
        ssize_t n = readlink(path, link, sizeof link - 1);
        found = n > 0 && (size_t)n == strlen(want) && memcmp(link, want, (size_t)n) == 0;
    }
    closedir(files);
    return found;
}

/* Does the process listen at the port? table: tcp or tcp6. */
static int
listens(pid_t pid, unsigned port, const char *table)
{
    char path[64], line[512];
    unsigned local, state;
    unsigned long inode;
    int found = 0;
    snprintf(path, sizeof path, "/proc/net/%s", table);
    FILE *f = fopen(path, "re");
    while (f != NULL && found == 0 && fgets(line, sizeof line, f) != NULL)
        if (sscanf(line, " %*d: %*[0-9A-Fa-f]:%x %*s %x %*s %*s %*s %*s %*s %lu", &local, &state, &inode) == 3 && local == port && state == LISTENING)
            found = has_socket(pid, inode);
    if (f != NULL)
        fclose(f);
    return found;
}

static pid_t
find_tcp(unsigned port, pid_t told, char *why)
{
    int found = listens(told, port, "tcp");
    if (found == 0)
        found = listens(told, port, "tcp6");
    if (found > 0)
        return told;
    if (found < 0)
        snprintf(why, BENCH_PROCESS_WHY_MAX, "no permission to list the open files of process %d: run this as the server's user, or connect by its unix socket",
                 (int)told);
    else
        snprintf(why, BENCH_PROCESS_WHY_MAX, "it reports process ID %d, which does not listen on port %u here: it is in a container, or behind a proxy", (int)told, port);
    return 0;
}

pid_t
bench_process_find(int fd, pid_t told, char *why)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
        struct sockaddr_storage room;
    } peer;
    if (told <= 0) {
        snprintf(why, BENCH_PROCESS_WHY_MAX, "INFO does not report a process_id");
        return 0;
    }
    if (getpeername(fd, &peer.any, &(socklen_t){ sizeof peer }) != 0) {
        snprintf(why, BENCH_PROCESS_WHY_MAX, "the connection is lost");
        return 0;
    }
    if (peer.any.sa_family == AF_UNIX)
        return find_unix(fd, told, why);
    return find_tcp(ntohs(peer.any.sa_family == AF_INET ? peer.v4.sin_port : peer.v6.sin6_port), told, why);
}
