/* stop_often.c - a library for LD_PRELOAD: the process stops itself at each 100th send(2), while
 * the file $KVTEST_STOP_WHILE exists. So it never gets far ahead of a test that stands still.
 */
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define SENDS 100

ssize_t
send(int fd, const void *buf, size_t n, int flags)
{
    static unsigned sends;
    const char *flag = getenv("KVTEST_STOP_WHILE");
    if (++sends % SENDS == 0 && flag && access(flag, F_OK) == 0)
        raise(SIGSTOP);
    return sendto(fd, buf, n, flags, NULL, 0);
}
