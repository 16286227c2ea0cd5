/* log.c - records, their way and their lines (see log.h).
 *
 * A record has one size bound, below what the kernel writes to a pipe as a whole; so the pipe needs no lock and no framing
 * beyond the record. The reader trusts no field (repair). A line is made only by the process that writes it, in the form
 * in force (log_format.h). Drops are counted and told with the next record that gets through.
 */
#include "lib/base/log/log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log_format.h"
#include "lib/base/log/log_role.h"

#define TAKE_MAX 1000 /* records at once, so that a process that logs without end does not hold the writer up */

/* This process's log. */
static struct {
    const _Atomic int64_t *level;
    int out;              /* lines go here; standard output until told otherwise */
    int copy;             /* the writing process's file, shared with it or inherited; standard output: none */
    int pipe;             /* records go here instead; -1: this process writes */
    bool syslog;
    const _Atomic int64_t *form;
    int64_t last_form;    /* that of the last line: it stays when the word goes */
    log_context *context;
    void *context_arg;
    unsigned long dropped;
    char role;            /* of the writing process */
    char path[4096];      /* "": standard output */
    char ident[64];       /* syslog keeps a pointer to it */
} own = {.out = STDOUT_FILENO, .copy = STDOUT_FILENO, .pipe = -1, .role = 'M'};

/* ---- writing ----------------------------------------------------------------------------------------------------------- */

/* Was the file moved away or deleted? Whoever rotates logs may send no signal, as redis-server needs none: it opens its log for each line. */
static bool
is_moved(void)
{
    struct stat there, open;
    return own.path[0] && (stat(own.path, &there) != 0 || (fstat(own.out, &open) == 0 && (there.st_ino != open.st_ino || there.st_dev != open.st_dev)));
}

static void
write_record(const struct log_record *r)
{
    if (is_moved())
        log_open_file(own.path); /* if it cannot be, the old one is written on */
    static const int priorities[] = {LOG_DEBUG, LOG_INFO, LOG_NOTICE, LOG_WARNING};
    char line[LOG_LINE_MAX];
    if (own.form)
        own.last_form = atomic_load_explicit(own.form, memory_order_relaxed);
    size_t n = log_format((enum log_form)own.last_form, r, line), done = 0;
    while (done < n) {
        ssize_t w = write(own.out, line + done, n - done);
        if (w < 0 && errno != EINTR)
            break;
        done += w > 0 ? (size_t)w : 0;
    }
    if (own.syslog)
        syslog(priorities[r->level], "%s", r->text);
}

/* What came from another process is not trusted further than it must be. */
static void
repair(struct log_record *r)
{
    if (r->level > LOG_LEVEL_WARNING)
        r->level = LOG_LEVEL_WARNING;
    if (r->fields > LOG_FIELDS_MAX)
        r->fields = LOG_FIELDS_MAX;
    if (r->own > r->fields)
        r->own = r->fields;
    if (r->role < 'A' || r->role > 'Z')
        r->role = '?';
    r->text[LOG_TEXT_MAX - 1] = '\0';
    for (unsigned i = 0; i < LOG_FIELDS_MAX; i++)
        r->field[i].key[LOG_KEY_MAX - 1] = r->field[i].value[LOG_VALUE_MAX - 1] = '\0';
}

void
log_take(int fd)
{
    struct log_record r;
    for (int i = 0; i < TAKE_MAX && read(fd, &r, sizeof r) == (ssize_t)sizeof r; i++) {
        repair(&r);
        write_record(&r);
    }
}

/* ---- set-up ------------------------------------------------------------------------------------------------------------ */

void
log_follow_level(const _Atomic int64_t *level)
{
    own.level = level;
}

void
log_follow_form(const _Atomic int64_t *form)
{
    own.form = form;
}

void
log_set_context(log_context *context, void *arg)
{
    own.context = context;
    own.context_arg = arg;
}

static int
open_log(const char *path)
{
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, FILE_MODE);
}

bool
log_open_file(const char *path)
{
    int fd = path[0] ? open_log(path) : STDOUT_FILENO;
    if (fd < 0)
        return false;
    tzset(); /* reads its file now, not when it may no more */
    /* the file keeps its number: a process that shares the table of descriptors closes its copy by that (log_leave) */
    if (own.out != STDOUT_FILENO && fd != STDOUT_FILENO && dup3(fd, own.out, O_CLOEXEC) == own.out) {
        close(fd);
    } else {
        if (own.out != STDOUT_FILENO)
            close(own.out);
        own.out = fd;
    }
    if (path != own.path)
        snprintf(own.path, sizeof own.path, "%s", path);
    return true;
}

void
log_reopen(void)
{
    if (own.path[0] && !log_open_file(own.path))
        log_warning("cannot reopen the log file %s: %s; still writing to the old one", own.path, strerror(errno));
}

void
log_open_syslog(const char *ident, unsigned facility)
{
    static const int facilities[] = {LOG_USER, LOG_LOCAL0, LOG_LOCAL1, LOG_LOCAL2, LOG_LOCAL3, LOG_LOCAL4, LOG_LOCAL5, LOG_LOCAL6, LOG_LOCAL7};
    snprintf(own.ident, sizeof own.ident, "%s", ident);
    openlog(own.ident, LOG_PID | LOG_NDELAY | LOG_NOWAIT, facilities[facility % 9]);
    own.syslog = true;
}

void
log_to_pipe(int fd, bool shares)
{
    own.pipe = fd;
    own.dropped = 0;
    own.copy = own.out;
    own.out = STDOUT_FILENO;
    if (!shares)
        log_leave();
}

void
log_leave(void)
{
    if (own.copy != STDOUT_FILENO) /* a rotated file's room is free when nobody has it open */
        close(own.copy);
    own.copy = STDOUT_FILENO;
}

/* ---- use ------------------------------------------------------------------------------------------------------------------ */

void
log_set_role(char role)
{
    own.role = role;
}

bool
log_wants(enum log_level level)
{
    return (int64_t)level >= (own.level ? atomic_load_explicit(own.level, memory_order_relaxed) : LOG_LEVEL_NOTICE);
}

static void
begin(struct log_record *r, enum log_level level, const char *format, va_list ap)
{
    r->skipped = !log_wants(level);
    if (r->skipped)
        return;
    r->time_ms = clock_wall_ms();
    r->pid = (int32_t)getpid();
    r->level = (uint8_t)level;
    r->role = own.pipe >= 0 ? 'C' : own.role;
    r->fields = r->own = 0;
    vsnprintf(r->text, sizeof r->text, format, ap);
}

void
log_begin(struct log_record *r, enum log_level level, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    begin(r, level, format, ap);
    va_end(ap);
}

static bool
has(const struct log_record *r, const char *key)
{
    for (unsigned i = 0; i < r->fields; i++)
        if (strcmp(r->field[i].key, key) == 0)
            return true;
    return false;
}

/* One conversion to an integer and nothing else? */
static bool
makes_number(const char *format)
{
    size_t n = strlen(format);
    return n >= 2 && format[0] == '%' && strspn(format + 1, "lz") == n - 2 && strchr("diu", format[n - 1]);
}

static void
put(struct log_record *r, bool said, const char *key, const char *format, va_list ap)
{
    if (r->skipped || r->fields == LOG_FIELDS_MAX || has(r, key))
        return;
    struct log_field *f = &r->field[r->fields++];
    snprintf(f->key, sizeof f->key, "%s", key);
    f->number = makes_number(format);
    f->said = said;
    vsnprintf(f->value, sizeof f->value, format, ap);
}

void
log_put(struct log_record *r, const char *key, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    put(r, false, key, format, ap);
    va_end(ap);
}

void
log_put_said(struct log_record *r, const char *key, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    put(r, true, key, format, ap);
    va_end(ap);
}

void
log_end(struct log_record *r)
{
    if (r->skipped)
        return;
    if (own.dropped)
        log_put(r, "dropped", "%lu", own.dropped);
    r->own = r->fields;
    if (own.context)
        own.context(own.context_arg, r);
    if (own.pipe < 0) {
        write_record(r);
        return;
    }
    if (write(own.pipe, r, sizeof *r) == (ssize_t)sizeof *r)
        own.dropped = 0;
    else
        own.dropped++;
}

void
log_line(enum log_level level, const char *format, ...)
{
    struct log_record r;
    va_list ap;
    va_start(ap, format);
    begin(&r, level, format, ap);
    va_end(ap);
    log_end(&r);
}
