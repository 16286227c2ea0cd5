/* audit_line.c - see audit_line.h. */
#include "lib/base/log/audit_line.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void
audit_line_append(char field[LOG_VALUE_MAX], const char *text, size_t len)
{
    size_t n = strlen(field);
    for (size_t i = 0; i < len && n + 5 < LOG_VALUE_MAX; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c <= ' ' || c >= 127 || c == '"' || c == '\\' || c == '=')
            n += (size_t)snprintf(field + n, LOG_VALUE_MAX - n, "\\x%02x", c);
        else
            field[n++] = (char)c;
    }
    field[n] = '\0';
}

void
audit_line_append_rule(struct audit_line *line, const char *rule, size_t len)
{
    const bool is_secret = len > 0 && rule[0] && strchr("><#!", rule[0]);
    audit_line_append(line->what, ",", 1);
    audit_line_append(line->what, rule, is_secret ? 1 : len);
    if (is_secret)
        audit_line_append(line->what, "(hidden)", strlen("(hidden)"));
}

void
audit_line_write(const struct audit_line *line)
{
    struct log_record r;
    log_begin(&r, LOG_LEVEL_NOTICE, "users: %s", line->event);
    if (line->who[0])
        log_put(&r, "who", "%s", line->who);
    log_put(&r, "from", "%s", line->from);
    if (line->what[0])
        log_put(&r, "what", "%s", line->what);
    log_end(&r);
}

void
audit_line_log(const char *event, const char *who, const char *from, const char *what)
{
    struct audit_line line = {.event = event};
    audit_line_append(line.who, who, strlen(who));
    audit_line_append(line.from, from, strlen(from));
    audit_line_append(line.what, what, strlen(what));
    audit_line_write(&line);
}

void
audit_line_log_suppressed(uint64_t count)
{
    if (count > 0)
        log_notice("users: %" PRIu64 " more audit lines were suppressed", count);
}
