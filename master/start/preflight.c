/* preflight.c - see preflight.h. */
#include "master/start/preflight.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "master/addresses.h"
#include "master/listen.h"

/* Could the server write or create this file? False with errno. */
static bool
is_writable(const struct settings *s, const char *path)
{
    char copy[PARAM_TEXT_MAX];
    int fd = open(path, O_WRONLY | O_APPEND | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0)
        close(fd);
    if (fd >= 0 || errno == ENXIO) /* a pipe whose reader may come later */
        return true;
    if (errno != ENOENT)
        return false;
    snprintf(copy, sizeof copy, "%s", path);
    const char *dir = dirname(copy);
    if (access(dir, W_OK | X_OK) == 0)
        return true;
    /* the start makes the data directory, with a redis.conf before it opens the log */
    return errno == ENOENT && settings_moves(s) && strcmp(dir, settings_text(s, PARAM_DIR)) == 0;
}

/* Does the machine have the address? A bind to any port shows it. */
static bool
is_local_address(const struct address *a)
{
    int fd = listen_bind(a->text, 0, true), error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
    return fd >= 0 || a->optional || !addresses_is_missing(error);
}

bool
preflight_check(const struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    struct addresses found = {0};
    const char *log = settings_text(s, PARAM_LOGFILE);
    bool listens = settings_number(s, PARAM_PORT) || settings_number(s, PARAM_TLS_PORT);
    if (log[0] && !is_writable(s, log))
        return settings_fail(
            error, "cannot open the log file %s: %s; correct logfile", log, strerror(errno));
    if (listens && !addresses_find(&found, settings_text(s, PARAM_BIND)))
        return settings_fail(error, "cannot listen on %s; correct --bind", found.error);
    for (unsigned i = 0; i < found.count; i++)
        if (!is_local_address(&found.at[i]))
            return settings_fail(error, "cannot listen on %s: %s; choose another address",
                found.at[i].text, strerror(errno));
    return true;
}
