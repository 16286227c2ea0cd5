/* cmd.c - helpers of command functions (contract in cmd.h).
 *
 * Process: workers. Locks: none. Fails: error replies.
 */
#include "runtime/call/cmd.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "runtime/server/control.h"

#define SUBCOMMAND_SHOWN_MAX 128
#define FLOAT_TEXT_MAX 5120     /* longer texts are no numbers to Redis */
#define CURSOR_TEXT_MAX 1024    /* leading zeros included */
#define COPY_BYTES (256u << 10) /* of a long value, before others have a turn */
#define EARLY_BYTES (64u << 10) /* of a value that is sent from where it lies */

int64_t
cmd_read_clock(const struct engine *e)
{
    _Atomic int64_t *latest = &e->control->command_clock_ms;
    int64_t now = clock_wall_ms(), seen = atomic_load(latest);
    while (seen < now && !atomic_compare_exchange_weak(latest, &seen, now))
        ;
    return now;
}

int64_t
cmd_now(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    if (c->time_ms != 0)
        return c->time_ms;
    /* Commands of a group are short and follow each other, so the clock of one is right for the next. */
    if (x->group_calls == 0 || x->wall_ms == 0)
        x->wall_ms = cmd_read_clock(c->engine);
    return c->time_ms = x->wall_ms;
}

/* ---- arguments ------------------------------------------------------------------------------------------ */

static char
lower(char ch)
{
    return ch >= 'A' && ch <= 'Z' ? (char)(ch | 0x20) : ch;
}

bool
cmd_arg_is(const struct cmd *c, int i, const char *word)
{
    const struct resp_arg *a = &c->argv[i];
    for (size_t k = 0; k < a->len && a->data[k] != '\0'; k++, word++) /* Redis compares C strings */
        if (lower(a->data[k]) != *word)
            return false;
    return *word == '\0';
}

bool
cmd_arg_int(struct cmd *c, int i, int64_t *v)
{
    if (decimal_read(c->argv[i].data, c->argv[i].len, v))
        return true;
    cmd_error(c, "ERR value is not an integer or out of range");
    return false;
}

bool
cmd_arg_int_range(struct cmd *c, int i, int64_t min, int64_t max, int64_t *v, const char *error)
{
    bool is_int = decimal_read(c->argv[i].data, c->argv[i].len, v);
    if (is_int && *v >= min && *v <= max)
        return true;
    if (error)
        cmd_error(c, "%s", error);
    else if (!is_int)
        cmd_error(c, "ERR value is not an integer or out of range");
    else
        cmd_error(
            c, "ERR value is out of range, value must between %ld and %ld", (long)min, (long)max);
    return false;
}

bool
cmd_parse_long_double(const char *bytes, size_t n, long double *v)
{
    char text[FLOAT_TEXT_MAX], *end;
    int64_t whole;
    if (n == 0 || n >= sizeof text || strchr(" \t\n\v\f\r", bytes[0]) != NULL)
        return false;
    if (decimal_read(bytes, n, &whole)) { /* like most timeouts; strtold is slow */
        *v = (long double)whole;
        return true;
    }
    memcpy(text, bytes, n);
    text[n] = '\0';
    errno = 0;
    *v = strtold(text, &end);
    if ((size_t)(end - text) != n || isnan(*v))
        return false;
    return !(errno == ERANGE && (isinf(*v) || *v == 0));
}

bool
cmd_view_long_double(const struct string_view *view, long double *v)
{
    char text[FLOAT_TEXT_MAX];
    if (view->len >= sizeof text)
        return false;
    type_string_copy(view, 0, text, view->len);
    return cmd_parse_long_double(text, view->len, v);
}

bool
cmd_arg_long_double(struct cmd *c, int i, long double *v)
{
    if (cmd_parse_long_double(c->argv[i].data, c->argv[i].len, v))
        return true;
    cmd_error(c, "ERR value is not a valid float");
    return false;
}

bool
cmd_arg_timeout(struct cmd *c, int i, int64_t *ms)
{
    long double seconds;
    if (!cmd_parse_long_double(c->argv[i].data, c->argv[i].len, &seconds)) {
        cmd_error(c, "ERR timeout is not a float or out of range");
        return false;
    }
    long double whole = ceill(seconds * 1000);
    if (whole < 0 ||
        whole >= (long double)INT64_MAX) { /* Redis's number overflows, and is negative then */
        cmd_error(c, "ERR timeout is negative");
        return false;
    }
    *ms = (int64_t)whole;
    return true;
}

bool
cmd_arg_timeout_ms(struct cmd *c, int i, int64_t *ms)
{
    if (!cmd_arg_int_range(
            c, i, INT64_MIN, INT64_MAX, ms, "ERR timeout is not an integer or out of range"))
        return false;
    if (*ms < 0)
        cmd_error(c, "ERR timeout is negative");
    return *ms >= 0;
}

bool
cmd_arg_cursor(struct cmd *c, int i, uint64_t *cursor)
{
    char text[CURSOR_TEXT_MAX], *end = text;
    size_t n = strnlen(c->argv[i].data, c->argv[i].len); /* Redis compares C strings */
    if (n < sizeof text && (n == 0 || !isspace((unsigned char)c->argv[i].data[0]))) {
        memcpy(text, c->argv[i].data, n);
        text[n] = '\0';
        errno = 0;
        *cursor = strtoul(text, &end, 10);
        if (*end == '\0' && errno != ERANGE)
            return true;
    }
    cmd_error(c, "ERR invalid cursor");
    return false;
}

size_t
cmd_render_long_double(long double v, char text[CMD_LONG_DOUBLE_MAX])
{
    if (isinf(v))
        return (size_t)snprintf(text, CMD_LONG_DOUBLE_MAX, v > 0 ? "inf" : "-inf");
    size_t n = (size_t)snprintf(text, CMD_LONG_DOUBLE_MAX, "%.17Lf", v);
    xassert(n < CMD_LONG_DOUBLE_MAX);
    if (memchr(text, '.', n) != NULL) {
        while (text[n - 1] == '0')
            n--;
        if (text[n - 1] == '.')
            n--;
    }
    if (n == 2 && text[0] == '-' && text[1] == '0') {
        text[0] = '0';
        n = 1;
    }
    return n;
}

size_t
cmd_bulk_max(const struct cmd *c)
{
    int64_t max = config_number(c->engine, PARAM_PROTO_MAX_BULK_LEN);
    return max < (int64_t)SHM_BLOB_MAX ? (size_t)max : (size_t)SHM_BLOB_MAX;
}

void
cmd_progress_callback(void *arg)
{
    cmd_progress(arg);
}

/* ---- values as replies ------------------------------------------------------------------------------------ */

static void
copy_steadily(const struct cmd *c, const struct string_view *v, size_t at, char *to, size_t n)
{
    for (size_t done = 0, k; done < n; done += k) {
        k = n - done < COPY_BYTES ? n - done : COPY_BYTES;
        type_string_copy(v, at + done, to + done, k);
        if (k == COPY_BYTES)
            cmd_progress(c);
    }
}

void
cmd_out_view_range(struct cmd *c, const struct string_view *v, size_t at, size_t n)
{
    size_t run;
    const char *bytes = n > 0 ? type_string_piece(v, at, &run) : "";
    if (n == 0 || run >= n) {
        resp_out_bulk(c->out, bytes, n);
        return;
    }
    char *to = resp_out_bulk_begin(c->out, n);
    if (to)
        copy_steadily(c, v, at, to, n);
}

void
cmd_out_view(struct cmd *c, const struct string_view *v)
{
    if (v->bytes)
        resp_out_bulk(c->out, v->bytes, v->len);
    else if (!v->region && !type_string_view_is_cold(v))
        resp_out_bulk(c->out, v->digits, v->len);
    else
        cmd_out_view_range(c, v, 0, v->len);
}

void
cmd_reply_view(struct cmd *c, const struct string_view *v)
{
    const struct engine_hooks *h = &c->engine->hooks;
    const size_t mark = c->out->buf->len;
    if (__builtin_expect(v->len < EARLY_BYTES, 1) || type_string_view_is_cold(v) || !h->send_early || !c->tx->reading ||
        c->inside || c->engine->exec.log_always || cmd_needs_others(c)) {
        cmd_out_view(c, v);
        return;
    }
    char *to = resp_out_bulk_begin(c->out, v->len);
    size_t gone = to ? h->send_early(h->arg, c->out->buf, mark, v) : 0;
    if (to)
        copy_steadily(c, v, gone, to + gone, v->len - gone);
}

/* ---- error replies ---------------------------------------------------------------------------------------- */

void
cmd_error(struct cmd *c, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    resp_out_verrorf(c->out, format, ap);
    va_end(ap);
    c->failed = true;
}

void
cmd_error_syntax(struct cmd *c)
{
    cmd_error(c, "ERR syntax error");
}

void
cmd_error_wrongtype(struct cmd *c)
{
    cmd_error(c, "WRONGTYPE Operation against a key holding the wrong kind of value");
}

void
cmd_error_no_such_key(struct cmd *c)
{
    cmd_error(c, "ERR no such key");
}

void
cmd_error_arity(struct cmd *c)
{
    cmd_error(c, "ERR wrong number of arguments for '%s' command", c->row->name);
}

void
cmd_error_subcommand(struct cmd *c)
{
    char container[32];
    size_t n = cmd_arg_len(c, 0) < sizeof container ? cmd_arg_len(c, 0) : sizeof container;
    for (size_t i = 0; i < n; i++)
        container[i] = (char)toupper((unsigned char)cmd_arg(c, 0)[i]);
    size_t shown = strnlen(cmd_arg(c, 1),
        cmd_arg_len(c, 1) < SUBCOMMAND_SHOWN_MAX ? cmd_arg_len(c, 1) : SUBCOMMAND_SHOWN_MAX);
    cmd_error(c, "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %.*s HELP.",
        (int)shown, cmd_arg(c, 1), (int)n, container);
}

/* ---- effects ------------------------------------------------------------------------------ */

void
cmd_effect(struct cmd *c, int argc, const struct shm_effect_arg *argv)
{
    c->effect_given = true;
    shm_tx_effect(c->tx, c->db, argc, argv);
}

void
cmd_effect_none(struct cmd *c)
{
    c->effect_given = true;
}

/* Reads the next argument of a format at *f into a; digits has room for a number. */
static void
effect_arg(const char **f, va_list *ap, struct shm_effect_arg *a, char digits[TYPE_STRING_DIGITS])
{
    const char *p = *f;
    if (p[0] != '%') {
        *f = p + strcspn(p, " ");
        *a = (struct shm_effect_arg){p, (size_t)(*f - p)};
        return;
    }
    *f = p + 2;
    switch (p[1]) {
    case 's':
        a->data = va_arg(*ap, const char *);
        a->len = strlen(a->data);
        return;
    case 'b':
        a->data = va_arg(*ap, const char *);
        a->len = va_arg(*ap, size_t);
        return;
    case 'l':
        a->data = digits;
        a->len = type_string_render_int(va_arg(*ap, int64_t), digits);
        return;
    default:
        never_reached("the formats of cmd_effectf are written in this program");
    }
}

void
cmd_words(struct cmd_words *w, const char *format, va_list ap)
{
    va_list rest;
    va_copy(rest, ap);
    w->n = 0;
    for (const char *f = format; *f != '\0';) {
        if (*f == ' ') {
            f++;
            continue;
        }
        xassert(w->n < CMD_WORDS_MAX);
        effect_arg(&f, &rest, &w->arg[w->n], w->digits[w->n]);
        w->n++;
    }
    va_end(rest);
}

void
cmd_effectf(struct cmd *c, const char *format, ...)
{
    struct cmd_words words;
    va_list ap;
    c->effect_given = true;
    if (!shm_tx_logging(c->tx))
        return;
    va_start(ap, format);
    cmd_words(&words, format, ap);
    va_end(ap);
    shm_tx_effect(c->tx, c->db, words.n, words.arg);
}
