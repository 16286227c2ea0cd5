/* addresses.c - see addresses.h.
 *
 * A lookup's result is smaller than PIPE_BUF, so it arrives whole or not at all. If the pipe closes
 * without a result, the child has died.
 */
#include "master/addresses.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "runtime/config/param.h"
#include "runtime/connections/descriptors.h"

#define SEARCH_S 30
#define FRESH_NS 1000000000LL /* CONFIG SET asks again if another one comes between */

_Static_assert(sizeof(struct addresses) <= PIPE_BUF, "a search's result is written at once");

bool
addresses_is_all(const char *word)
{
    return strcmp(word, "*") == 0 || strcmp(word, "::*") == 0;
}

bool
addresses_is_missing(int error)
{
    return error == EADDRNOTAVAIL || error == EAFNOSUPPORT || error == EPFNOSUPPORT ||
        error == EPROTONOSUPPORT || error == ESOCKTNOSUPPORT || error == ENOPROTOOPT;
}

/* ---- words ----------------------------------------------------------------------------------- */

static bool
add_address(struct addresses *to, const char *text, bool optional)
{
    for (unsigned i = 0; i < to->count; i++)
        if (strcmp(to->at[i].text, text) == 0) {
            to->at[i].optional &= optional;
            return true;
        }
    if (to->count == HERITAGE_ADDRESSES_MAX) {
        snprintf(to->error, sizeof to->error, "more than %d addresses", HERITAGE_ADDRESSES_MAX);
        return false;
    }
    struct address *a = &to->at[to->count++];
    snprintf(a->text, sizeof a->text, "%s", text);
    a->optional = optional;
    return true;
}

/* Does the machine have this address? A bind to any port shows it. */
static bool
is_local_address(const struct addrinfo *a)
{
    int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool missing = (fd < 0 || bind(fd, a->ai_addr, a->ai_addrlen) != 0) &&
        addresses_is_missing(errno);
    if (fd >= 0)
        close(fd);
    return !missing;
}

/* If the machine has none of several addresses, the last stands for all. */
static bool
add_found(struct addresses *to, const struct addrinfo *found, bool optional)
{
    char text[ADDRESS_TEXT_MAX];
    bool any = false;
    for (const struct addrinfo *a = found; a; a = a->ai_next) {
        bool alone = !any && !a->ai_next;
        if (!alone && !is_local_address(a))
            continue;
        any = true;
        if (getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) ==
                0 &&
            !add_address(to, text, optional))
            return false;
    }
    return true;
}

static bool
add_word(struct addresses *to, const char *word, int flags)
{
    bool optional = word[0] == '-' && word[1] != '\0';
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | flags}, *found;
    word += optional;
    if (addresses_is_all(word))
        return add_address(to, word, optional);
    int rc = getaddrinfo(word, NULL, &hints, &found);
    if (rc != 0) {
        snprintf(to->error, sizeof to->error, "address '%.255s': %s", word,
            rc == EAI_SYSTEM ? strerror(errno) : gai_strerror(rc));
        return false;
    }
    bool ok = add_found(to, found, optional);
    freeaddrinfo(found);
    return ok;
}

static bool
read_words(struct addresses *to, const char *bind, int flags)
{
    char words[PARAM_TEXT_MAX], *save = NULL;
    memset(to, 0, sizeof *to);
    snprintf(words, sizeof words, "%s", bind);
    for (char *word = strtok_r(words, " ", &save); word; word = strtok_r(NULL, " ", &save))
        if (!add_word(to, word, flags))
            return false;
    return true;
}

bool
addresses_find(struct addresses *to, const char *bind)
{
    return read_words(to, bind, 0);
}

/* ---- lookups in a child process -------------------------------------------------------------- */

/* The master runs one lookup at a time. */
static struct {
    char bind[PARAM_TEXT_MAX];
    int pipe; /* -1: none is under way */
    struct addresses found;
    int64_t found_ns; /* 0: there is no result */
} search = {.pipe = -1};

static _Noreturn void
lookup_child_main(const char *bind, int to, pid_t master)
{
    struct addresses found;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != master)
        _exit(1);
    alarm(SEARCH_S);
    descriptors_close_clients();
    addresses_find(&found, bind);
    _exit(write(to, &found, sizeof found) == (ssize_t)sizeof found ? 0 : 1);
}

static void
close_lookup(void)
{
    if (search.pipe >= 0)
        close(search.pipe);
    search.pipe = -1;
}

/* False: errno. */
static bool
start_lookup(const char *bind)
{
    int ends[2];
    pid_t master = getpid();
    close_lookup();
    search.found_ns = 0;
    snprintf(search.bind, sizeof search.bind, "%s", bind);
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
        return false;
    pid_t pid = fork();
    int error = errno;
    if (pid == 0)
        lookup_child_main(bind, ends[1], master);
    search.pipe = ends[0];
    close(ends[1]);
    errno = error;
    return pid > 0;
}

static void
set_lookup_error(struct addresses *to, const char *why)
{
    memset(to, 0, sizeof *to);
    snprintf(to->error, sizeof to->error, "'%.255s': %s", search.bind, why);
}

/* False: the child has not answered yet. */
static bool
read_lookup_result(struct addresses *to)
{
    ssize_t n = read(search.pipe, to, sizeof *to);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (n != (ssize_t)sizeof *to)
        set_lookup_error(to, "name servers do not answer");
    return true;
}

bool
addresses_find_async(struct addresses *to, const char *bind)
{
    if (read_words(to, bind, AI_NUMERICHOST))
        return true;
    bool same = strcmp(search.bind, bind) == 0;
    if (same && search.found_ns != 0 && clock_ns() - search.found_ns < FRESH_NS) {
        *to = search.found;
        return true;
    }
    if (!(same && search.pipe >= 0) && !start_lookup(bind))
        set_lookup_error(to, strerror(errno));
    else if (!read_lookup_result(to))
        return false;
    close_lookup();
    search.found = *to;
    search.found_ns = to->error[0] ? 0 : clock_ns();
    return true;
}
