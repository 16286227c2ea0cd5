/* log_format.c - the three forms of a log line (see log_format.h).
 *
 * A line is written from left to right into room that is known to be enough (the bound of
 * LOG_LINE_MAX counts six bytes for each of the record's), so nothing is ever cut, which would
 * leave broken JSON.
 */
#include "lib/base/log/log_format.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/base/json_text.h"
#include "lib/base/log/log_role.h"

static char *
put_text(char *to, const char *text)
{
    return stpcpy(to, text);
}

/* ---- text as redis-server writes it ---------------------------------------------------------- */

static size_t
format_text(const struct log_record *r, char line[LOG_LINE_MAX])
{
    char when[64], *end;
    struct tm tm;
    time_t s = (time_t)(r->time_ms / 1000);
    localtime_r(&s, &tm);
    strftime(when, sizeof when, "%d %b %Y %H:%M:%S", &tm);
    end = line +
        sprintf(line, "%d:%c %s.%03d %c %s", (int)r->pid, r->role, when, (int)(r->time_ms % 1000),
            ".-*#"[r->level], r -> text);
    for (unsigned i = 0; i < r->own; i++)
        if (!r->field[i].said)
            end += sprintf(end, " %s=%s", r->field[i].key, r->field[i].value);
    for (char *c = line; c < end; c++)
        if ((unsigned char)*c < ' ' || *c == 127)
            *c = ' ';
    *end++ = '\n';
    return (size_t)(end - line);
}

/* ---- helpers of logfmt and JSON -------------------------------------------------------------- */

static const char *const level_names[] = {"debug", "verbose", "notice", "warning"};

static const char *
process_of(const struct log_record *r)
{
    return r->role == 'M' ? "master" : r->role == LOG_ROLE_SENTINEL ? "sentinel" : "child";
}

/* RFC 3339, in UTC. */
static char *
put_time(char *to, int64_t time_ms)
{
    struct tm tm;
    time_t s = (time_t)(time_ms / 1000);
    gmtime_r(&s, &tm);
    to += strftime(to, 32, "%Y-%m-%dT%H:%M:%S", &tm);
    return to + sprintf(to, ".%03dZ", (int)(time_ms % 1000));
}

/* ---- logfmt ---------------------------------------------------------------------------------- */

static bool
needs_quotes(const char *value)
{
    size_t n = strlen(value);
    for (size_t i = 0; i < n; i++)
        if (value[i] <= ' ' || value[i] == '"' || value[i] == '\\' || value[i] == '=' ||
            value[i] == 127)
            return true; /* this includes bytes beyond ASCII, because char is signed */
    return n == 0;
}

static char *
put_pair(char *to, const char *key, const char *value)
{
    to = put_text(put_text(put_text(to, " "), key), "=");
    return needs_quotes(value) ? json_text_put(to, value) : put_text(to, value);
}

static size_t
format_logfmt(const struct log_record *r, char line[LOG_LINE_MAX])
{
    char *to = put_time(put_text(line, "time="), r->time_ms);
    to += sprintf(
        to, " level=%s pid=%d process=%s", level_names[r->level], (int)r->pid, process_of(r));
    to = put_pair(to, "msg", r->text);
    for (unsigned i = 0; i < r->fields; i++)
        to = put_pair(to, r->field[i].key, r->field[i].value);
    *to++ = '\n';
    return (size_t)(to - line);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

/* Is it an integer by JSON's rules? A record from another process may claim that wrongly. */
static bool
is_integer(const char *value)
{
    value += *value == '-';
    size_t digits = strspn(value, "0123456789");
    return digits > 0 && value[digits] == '\0' && (value[0] != '0' || digits == 1);
}

static size_t
format_json(const struct log_record *r, char line[LOG_LINE_MAX])
{
    char *to = put_time(put_text(line, "{\"time\":\""), r->time_ms);
    to += sprintf(to,
        "\",\"level\":\"%s\",\"pid\":%d,\"process\":\"%s\",\"msg\":", level_names[r->level],
        (int)r->pid, process_of(r));
    to = json_text_put(to, r->text);
    for (unsigned i = 0; i < r->fields; i++) {
        const struct log_field *f = &r->field[i];
        to = put_text(json_text_put(put_text(to, ","), f->key), ":");
        to = f->number && is_integer(f->value) ? put_text(to, f->value)
                                               : json_text_put(to, f->value);
    }
    to = put_text(to, "}\n");
    return (size_t)(to - line);
}

size_t
log_format(enum log_form form, const struct log_record *r, char line[LOG_LINE_MAX])
{
    switch (form) {
    case LOG_FORM_LOGFMT:
        return format_logfmt(r, line);
    case LOG_FORM_JSON:
        return format_json(r, line);
    default:
        return format_text(r, line);
    }
}
