/* log_format.h - formats a log record as one line: as redis-server writes it, as logfmt, or as
 * JSON.
 *
 *   123:C 25 Nov 2026 00:00:00.123 * text key=value
 *   time=2026-11-25T00:00:00.123Z level=notice pid=123 process=child msg="a text" key=value
 *   {"time":"2026-11-25T00:00:00.123Z","level":"notice","pid":123,"process":"child","msg":"a text","key":"value"}
 *
 * Texts come from clients too, and may hold any byte. In the two newer forms valid UTF-8 stays as
 * it is, but control characters, quotes and backslashes are escaped as in JSON (RFC 8259), and an
 * invalid byte becomes U+FFFD. So a line is one line, and valid.
 *
 * Process: the one that writes the log. Fails: never; the longest record fits into LOG_LINE_MAX.
 */
#ifndef KVSTASH_BASE_LOG_FORMAT_H
#define KVSTASH_BASE_LOG_FORMAT_H

#include "lib/base/log/log.h"

/* In the order of the parameter log-format's words. */
enum log_form { LOG_FORM_TEXT, LOG_FORM_LOGFMT, LOG_FORM_JSON };

/* Turns a record into one line with its newline; returns its length. */
size_t log_format(enum log_form form, const struct log_record *r, char line[LOG_LINE_MAX]);

#endif
