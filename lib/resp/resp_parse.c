/* resp_parse.c - the incremental parser of client requests.
 *
 * The common request is a multibulk whose bytes have all arrived: each length line is then a few digits
 * that fast_length reads without searching, and an argument costs one comparison. Whatever fast_length
 * does not take (half a line, a sign, a mistake) goes through find_end and decimal_read, which are exact.
 * What is known about an unfinished request is kept: arguments as offsets, since the buffer may move; the
 * length of the bulk that is arriving; how far an unfinished line was searched. So no byte is looked at
 * twice, however small the pieces are.
 *
 * Corners that Redis has and that are kept: a NUL hides the end of its line; the byte after CR is not
 * looked at; a request of no arguments is skipped without a word; LF alone ends an inline request.
 * Where Redis's answer depends on the size of its reads (lines just over 64 KiB), this is what it answers
 * when the bytes come one by one.
 *
 * Process: any; one thread. Locks: none. Fails: memory and the client's mistakes are returned.
 */
#include "lib/resp/resp_parse.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/bytes.h"
#include "lib/base/decimal.h"
#include "lib/base/xassert.h"

#define ARGS_FIRST 64u         /* 1 KiB: a batch of 16 requests of four arguments */
#define ARGS_CROWDED_MAX 4096u /* a crowded batch alone does not grow the list beyond this */
#define FAST_DIGITS 9          /* a length of more digits takes the exact way */
#define STEP_ON (-1)           /* of a step: go on with the next one */

static const char *const errors[] = {
    [RESP_ERROR_NONE] = "no error",
    [RESP_ERROR_INLINE_TOO_BIG] = "too big inline request",
    [RESP_ERROR_QUOTES] = "unbalanced quotes in request",
    [RESP_ERROR_COUNT_LINE_TOO_BIG] = "too big mbulk count string",
    [RESP_ERROR_COUNT] = "invalid multibulk length",
    [RESP_ERROR_COUNT_UNAUTHENTICATED] = "unauthenticated multibulk length",
    [RESP_ERROR_BULK_LINE_TOO_BIG] = "too big bulk count string",
    [RESP_ERROR_NO_DOLLAR] = "expected '$', got '",
    [RESP_ERROR_BULK] = "invalid bulk length",
    [RESP_ERROR_BULK_UNAUTHENTICATED] = "unauthenticated bulk length",
};

void
resp_parser_init(struct resp_parser *p)
{
    *p = (struct resp_parser){ .bulk_len = -1 };
}

void
resp_parser_destroy(struct resp_parser *p)
{
    free(p->args);
    resp_parser_init(p);
}

void
resp_parser_trim(struct resp_parser *p)
{
    if (p->missing != 0 || p->args_batch != 0)
        return;
    free(p->args);
    p->args = NULL;
    p->args_cap = 0;
}

void
resp_parser_error(const struct resp_parser *p, char text[64])
{
    const char *what = errors[p->error];
    if (p->error == RESP_ERROR_NO_DOLLAR)
        snprintf(text, 64, "Protocol error: %s%c'", what, p->got);
    else
        snprintf(text, 64, "Protocol error: %s", what);
}

static int
fail(struct resp_parser *p, enum resp_parse_error error)
{
    p->error = error;
    return RESP_PARSE_BAD;
}

static int
want(struct resp_parser *p, size_t bytes)
{
    p->wanted = bytes;
    return RESP_PARSE_MORE;
}

static bool
args_resize(struct resp_parser *p, uint32_t cap)
{
    struct resp_arg *args = realloc(p->args, (size_t)cap * sizeof(*args));
    if (args == NULL)
        return false;
    p->args = args;
    p->args_cap = cap;
    return true;
}

/* Room for n more arguments. The list may move only while no request of a batch points into it. */
static int
args_reserve(struct resp_parser *p, uint32_t n)
{
    uint64_t needed = (uint64_t)p->args_batch + p->args_open + n;
    if (__builtin_expect(needed <= p->args_cap, 1))
        return STEP_ON;
    if (p->args_batch > 0) {
        p->args_crowded = true;
        return RESP_PARSE_FULL;
    }
    uint64_t cap = p->args_cap == 0 ? ARGS_FIRST : (uint64_t)p->args_cap * 2;
    if (cap < needed)
        cap = needed;
    if (cap > RESP_ARGS_MAX)
        cap = RESP_ARGS_MAX; /* missing never asks for more */
    return args_resize(p, (uint32_t)cap) ? STEP_ON : RESP_PARSE_NOMEM;
}

/* Reads digits, CR and one more byte, all of them before end. Returns what follows, or NULL: not that simple. */
static inline const char *
fast_length(const char *s, const char *end, int64_t *value)
{
    const char *stop = end - s > FAST_DIGITS ? s + FAST_DIGITS : end;
    uint32_t v = 0;
    const char *first = s;
    for (; s < stop; s++) {
        unsigned digit = (unsigned)(unsigned char)*s - '0';
        if (digit > 9)
            break;
        v = v * 10 + digit;
    }
    if (s == first || end - s < 2 || *s != '\r' || (*first == '0' && s - first > 1))
        return NULL;
    *value = v;
    return s + 2;
}

/* The end of the line at pos, or NULL: not there yet (RESP_PARSE_MORE) or too far (RESP_PARSE_BAD), in *how. */
static const char *
find_end(struct resp_parser *p, const struct buf *b, char end, enum resp_parse_error too_big, int *how)
{
    const char *line = buf_head(b) + p->pos;
    size_t n = buf_pending(b) - p->pos;
    size_t limit = n > RESP_LINE_MAX ? RESP_LINE_MAX + 1 : n;
    const char *from = line + p->scanned;
    size_t unseen = limit - p->scanned;
    const char *found = unseen == 0 ? NULL : memchr(from, end, unseen);
    size_t before = found != NULL ? (size_t)(found - from) : unseen;
    const char *nul = before == 0 ? NULL : memchr(from, '\0', before);
    if (nul != NULL)
        p->scanned = (size_t)(nul - line); /* stays there */
    else
        p->scanned = (size_t)(from - line) + before;
    if (found != NULL && nul == NULL)
        return found;
    *how = n > RESP_LINE_MAX ? fail(p, too_big) : want(p, 1);
    return NULL;
}

/* Takes the line's bytes; the next thing begins behind them. */
static void
step_over(struct resp_parser *p, size_t n)
{
    p->pos += n;
    p->scanned = 0;
}

/* A length line at pos that ends in CR and one more byte, without its first byte. */
static int
read_line(struct resp_parser *p, const struct buf *b, enum resp_parse_error too_big, size_t *n)
{
    int how = STEP_ON;
    const char *end = find_end(p, b, '\r', too_big, &how);
    if (end == NULL)
        return how;
    *n = (size_t)(end - (buf_head(b) + p->pos));
    if (buf_pending(b) - p->pos - *n < 2)
        return want(p, 1);
    return STEP_ON;
}

/* "*3\r\n" at pos. */
static int
step_count(struct resp_parser *p, const struct buf *b, const struct resp_limits *limits)
{
    const char *line = buf_head(b) + p->pos;
    int64_t count;
    const char *next = fast_length(line + 1, buf_head(b) + buf_pending(b), &count);
    size_t taken;
    if (__builtin_expect(next != NULL, 1)) {
        taken = (size_t)(next - line);
    } else {
        size_t n = 0;
        int how = read_line(p, b, RESP_ERROR_COUNT_LINE_TOO_BIG, &n);
        if (how != STEP_ON)
            return how;
        if (!decimal_read(line + 1, n - 1, &count))
            return fail(p, RESP_ERROR_COUNT);
        taken = n + 2;
    }
    if (count > RESP_ARGS_MAX)
        return fail(p, RESP_ERROR_COUNT);
    if (count > RESP_UNAUTHENTICATED_ARGS_MAX && limits->unauthenticated)
        return fail(p, RESP_ERROR_COUNT_UNAUTHENTICATED);
    step_over(p, taken);
    p->missing = count > 0 ? (int32_t)count : 0;
    return STEP_ON;
}

/* "$16\r\n" at pos. */
static int
step_bulk_length(struct resp_parser *p, const struct buf *b, const struct resp_limits *limits)
{
    const char *line = buf_head(b) + p->pos;
    const char *end = buf_head(b) + buf_pending(b);
    int64_t len;
    const char *next = line < end && *line == '$' ? fast_length(line + 1, end, &len) : NULL;
    size_t taken;
    if (__builtin_expect(next != NULL, 1)) {
        taken = (size_t)(next - line);
    } else {
        size_t n = 0;
        int how = read_line(p, b, RESP_ERROR_BULK_LINE_TOO_BIG, &n);
        if (how != STEP_ON)
            return how;
        p->got = *line;
        if (*line != '$')
            return fail(p, RESP_ERROR_NO_DOLLAR);
        if (!decimal_read(line + 1, n - 1, &len) || len < 0)
            return fail(p, RESP_ERROR_BULK);
        taken = n + 2;
    }
    if (len > limits->bulk_max)
        return fail(p, RESP_ERROR_BULK);
    if (len > RESP_UNAUTHENTICATED_BULK_MAX && limits->unauthenticated)
        return fail(p, RESP_ERROR_BULK_UNAUTHENTICATED);
    step_over(p, taken);
    p->bulk_len = len;
    return STEP_ON;
}

/* The arguments of the multibulk request in progress. */
static int
step_args(struct resp_parser *p, const struct buf *b, const struct resp_limits *limits)
{
    while (p->missing > 0) {
        int how = args_reserve(p, 1);
        if (how == STEP_ON && p->bulk_len < 0)
            how = step_bulk_length(p, b, limits);
        if (how != STEP_ON)
            return how;
        uint64_t needed = (uint64_t)p->bulk_len + 2;
        size_t there = buf_pending(b) - p->pos;
        if (there < needed)
            return want(p, needed - there);
        struct resp_arg *arg = &p->args[p->args_batch + p->args_open++];
        arg->offset = p->pos;
        arg->len = (size_t)p->bulk_len;
        p->pos += needed;
        p->bulk_len = -1;
        p->missing--;
    }
    return STEP_ON;
}

static bool
is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* At least as many as resp_split_next will find: every argument begins behind a blank. */
static uint32_t
count_words(const char *s, const char *end)
{
    uint32_t words = 0;
    bool blank = true;
    for (; s < end; s++) {
        words += blank && !is_blank(*s);
        blank = is_blank(*s);
    }
    return words;
}

/* Decodes quotes in a copy, because a successor that takes the connection over reads the line again. The copy lies in
 * the list of arguments, before the line's own arguments; then *at and *end are the ends of the copy. */
static int
copy_quoted(struct resp_parser *p, char **at, char **end)
{
    size_t n = (size_t)(*end - *at);
    uint32_t slots = (uint32_t)((n + sizeof(*p->args) - 1) / sizeof(*p->args));
    if (!memchr(*at, '"', n) && !memchr(*at, '\'', n))
        return args_reserve(p, count_words(*at, *end));
    int how = args_reserve(p, slots + count_words(*at, *end));
    if (how != STEP_ON)
        return how;
    char *copy = (char *)(p->args + p->args_batch);
    memcpy(copy, *at, n);
    p->args_batch += slots;
    *at = copy;
    *end = copy + n;
    return STEP_ON;
}

/* An inline request at pos. The line is decoded only when nothing can interrupt it any more. */
static int
step_inline(struct resp_parser *p, const struct buf *b)
{
    int how = STEP_ON;
    const char *lf = find_end(p, b, '\n', RESP_ERROR_INLINE_TOO_BIG, &how);
    if (lf == NULL)
        return how;
    char *at = buf_head(b) + p->pos;
    char *end = at + (lf - at);
    size_t taken = (size_t)(lf - at) + 1;
    if (end > at && end[-1] == '\r')
        end--;
    how = copy_quoted(p, &at, &end);
    if (how != STEP_ON)
        return how;
    struct resp_arg arg;
    int more;
    while ((more = resp_split_next(&at, end, &arg)) > 0) {
        xassert(p->args_batch + p->args_open < p->args_cap);
        struct resp_arg *slot = &p->args[p->args_batch + p->args_open++];
        slot->offset = (uintptr_t)arg.data - (uintptr_t)buf_head(b); /* it may lie in the copy */
        slot->len = arg.len;
    }
    if (more < 0)
        return fail(p, RESP_ERROR_QUOTES);
    step_over(p, taken);
    return STEP_ON;
}

/* Hands out the request whose arguments are all there. */
static enum resp_parse_result
finish(struct resp_parser *p, const struct buf *b, struct resp_request *request)
{
    struct resp_arg *argv = p->args + p->args_batch;
    const char *head = buf_head(b);
    for (uint32_t i = 0; i < p->args_open; i++)
        argv[i].data = (const char *)((uintptr_t)head + argv[i].offset);
    request->argc = (int)p->args_open;
    request->alike = false;
    request->argv = argv;
    request->bytes = p->pos - p->done;
    p->done = p->pos;
    p->args_batch += p->args_open;
    p->args_open = 0;
    p->last_head = 0;
    return RESP_PARSE_REQUEST;
}

/* The length at s, "16\r\n"; NULL: not that simple. There are at least 5 bytes. */
static inline const char *
short_length(const char *s, const char *end, int64_t *value)
{
    unsigned ten = (unsigned)(unsigned char)s[0] - '0', one = (unsigned)(unsigned char)s[1] - '0';
    if (one <= 9 && s[2] == '\r' && ten - 1 <= 8) {
        *value = ten * 10 + one;
        return s + 4;
    }
    if (s[1] == '\r' && ten <= 9) {
        *value = ten;
        return s + 3;
    }
    return fast_length(s, end, value);
}

/* The arguments in [s, end) from number i to `count`; NULL: not that simple. */
static inline const char *
take_args(const char *s, const char *end, struct resp_arg *argv, unsigned i, unsigned count, int64_t bulk_max)
{
    for (; i < count; i++) {
        int64_t len;
        if (end - s < 6 || *s != '$')
            return NULL;
        s = short_length(s + 1, end, &len);
        if (s == NULL || len > bulk_max || end - s < len + 2)
            return NULL;
        argv[i] = (struct resp_arg){.data = s, .len = (size_t)len};
        s += len + 2;
    }
    return s;
}

/* Takes the first two arguments at once if the request at s begins as the one before it did, the length of the second included: who sends
 * many commands together mostly sends one command with keys of one length. Returns what follows them, or NULL. */
static inline const char *
take_alike(const struct resp_parser *p, const char *s, const char *end, struct resp_arg *argv)
{
    size_t head = p->last_head;
    if (head == 0 || p->args_cap - p->args_batch < p->last_args)
        return NULL;
    const struct resp_arg *last = argv - p->last_args;
    size_t len = last[1].len;
    const char *was = last[1].data - head;
    if ((size_t)(end - s) < head + len + 2 || !bytes_equal(s, was, head))
        return NULL;
    argv[0] = (struct resp_arg){.data = s + (last[0].data - was), .len = last[0].len};
    argv[1] = (struct resp_arg){.data = s + head, .len = len};
    return s + head + len + 2;
}

/* A request of up to nine arguments that is all there and where nothing is in progress, in one go. False: not that simple, and
 * nothing was taken. (Measured: the parser took 290 of a GET's 1690 instructions between bytes and reply, and takes 115.) */
static bool
take_whole(struct resp_parser *p, const struct buf *b, const struct resp_limits *limits, struct resp_request *request)
{
    if (p->args_batch == p->args_cap || limits->unauthenticated)
        return false; /* a new connection has no list yet */
    const char *head = buf_head(b), *end = head + buf_pending(b), *begin = head + p->pos;
    struct resp_arg *argv = p->args + p->args_batch;
    unsigned count = p->last_args;
    const char *s = take_alike(p, begin, end, argv);
    bool alike = s != NULL;
    if (alike) {
        s = take_args(s, end, argv, 2, count, limits->bulk_max);
    } else {
        if (end - begin < 4 || begin[0] != '*' || begin[2] != '\r')
            return false;
        count = (unsigned)(unsigned char)begin[1] - '0';
        if (count - 1 > 8 || p->args_cap - p->args_batch < count)
            return false;
        s = take_args(begin + 4, end, argv, 0, count, limits->bulk_max);
    }
    if (s == NULL)
        return false;
    *request = (struct resp_request){.argc = (int)count, .alike = alike, .argv = argv, .bytes = (size_t)(s - head) - p->done};
    p->done = p->pos = (size_t)(s - head);
    p->scanned = 0;
    p->args_batch += count;
    if (!alike) {
        p->last_args = count;
        p->last_head = count < 2 ? 0 : (uint32_t)(argv[1].data - begin);
    }
    return true;
}

enum resp_parse_result
resp_parse(struct resp_parser *p, struct buf *b, const struct resp_limits *limits,
           struct resp_request *request)
{
    if (p->error != RESP_ERROR_NONE)
        return RESP_PARSE_BAD;
    xassert(p->pos <= buf_pending(b));
    if (p->missing == 0 && take_whole(p, b, limits, request))
        return RESP_PARSE_REQUEST;
    for (;;) { /* ends with the bytes: each round takes some */
        int how;
        if (p->missing == 0) {
            if (p->pos == buf_pending(b))
                return (enum resp_parse_result)want(p, 1);
            bool multibulk = buf_head(b)[p->pos] == '*';
            how = multibulk ? step_count(p, b, limits) : step_inline(p, b);
            if (how != STEP_ON)
                return (enum resp_parse_result)how;
        }
        how = step_args(p, b, limits);
        if (how != STEP_ON)
            return (enum resp_parse_result)how;
        if (p->args_open > 0)
            return finish(p, b, request);
    }
}

/* The request in progress moves to the front of the list, its offsets with the buffer's start. */
static void
args_rebase(struct resp_parser *p, size_t consumed)
{
    if (p->args_open > 0) {
        memmove(p->args, p->args + p->args_batch, p->args_open * sizeof(*p->args));
        for (uint32_t i = 0; i < p->args_open; i++)
            p->args[i].offset -= consumed;
    }
    p->args_batch = 0;
    p->last_head = 0;
}

/* The batch had no room for all arguments: the next one is to have it. */
static void
make_room(struct resp_parser *p)
{
    if (p->args_crowded && p->args_cap < ARGS_CROWDED_MAX)
        (void)args_resize(p, p->args_cap * 2); /* without it the batches stay short, no more */
    p->args_crowded = false;
}

void
resp_parser_release(struct resp_parser *p, struct buf *b)
{
    /* Skipped requests go as well, unless one in progress follows them. */
    size_t consumed = p->missing == 0 && p->args_open == 0 ? p->pos : p->done;
    if (consumed == 0)
        return;
    buf_consume(b, consumed);
    p->pos -= consumed;
    p->done = 0;
    args_rebase(p, consumed);
    make_room(p);
}

void
resp_parser_restart(struct resp_parser *p)
{
    make_room(p);
    *p = (struct resp_parser){.args = p->args, .args_cap = p->args_cap, .bulk_len = -1};
}

static int
hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* What an escape at s (behind the backslash, before end) means; moves *s to its last byte. */
static char
unescape(char **s, char *end)
{
    static const char from[] = "nrtba", to[] = "\n\r\t\b\a";
    char c = **s;
    if (c == 'x' && end - *s > 2 && hex_digit((*s)[1]) >= 0 && hex_digit((*s)[2]) >= 0) {
        *s += 2;
        return (char)(hex_digit((*s)[-1]) << 4 | hex_digit((*s)[0]));
    }
    const char *known = c != '\0' ? strchr(from, c) : NULL;
    return known != NULL ? to[known - from] : c;
}

/* Decodes from the opening quote at *s to the closing one; *s is behind it afterwards. False: unbalanced. */
static bool
split_quoted(char **s, char *end, char **to)
{
    char quote = *(*s)++;
    for (; *s < end; (*s)++) {
        if (**s == quote) {
            (*s)++;
            return *s == end || is_blank(**s);
        }
        bool escape = **s == '\\' && *s + 1 < end && (quote == '"' || (*s)[1] == quote);
        if (escape)
            (*s)++;
        *(*to)++ = escape && quote == '"' ? unescape(s, end) : **s;
    }
    return false;
}

int
resp_split_next(char **at, char *end, struct resp_arg *arg)
{
    char *s = *at;
    while (s < end && is_blank(*s))
        s++;
    *at = s;
    if (s == end)
        return 0;
    char *to = s;
    arg->data = to;
    /* VT and FF part arguments in front of one, not behind: so does Redis. */
    while (s < end && *s != ' ' && *s != '\n' && *s != '\r' && *s != '\t') {
        if (*s != '"' && *s != '\'') {
            *to++ = *s++;
            continue;
        }
        if (!split_quoted(&s, end, &to))
            return -1;
        break; /* the closing quote ends the argument */
    }
    arg->len = (size_t)(to - arg->data);
    *at = s;
    return 1;
}
