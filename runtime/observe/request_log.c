/* request_log.c - quotes and shortens requests for the log (see request_log.h).
 *
 * A word that is printable and has no blanks, quotes or backslashes is written unchanged; all
 * others are quoted. Characters of UTF-8 stay; every other byte is \xHH, so nothing is lost. Long
 * words and long requests are cut, and say by how much.
 */
#include "runtime/observe/request_log.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log/log.h"
#include "lib/base/text.h"
#include "runtime/call/secret.h"
#include "runtime/call/session.h"

#define WORDS_MAX 32
#define WORD_MAX 128u                  /* bytes of a word that are shown */
#define SHOWN_MAX (4 * WORD_MAX + 96u) /* with escapes, quotes and two notes */

/* ---- words ----------------------------------------------------------------------------------- */

static bool
is_plain(const char *word, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!isgraph((unsigned char)word[i]) || strchr("\"'\\=", word[i]))
            return false;
    return n > 0;
}

static char *
put_byte(char *to, char c)
{
    static const char known[] = "\"\"\\\\\nn\rr\tt";
    for (const char *k = known; *k; k += 2)
        if (k[0] == c) {
            *to++ = '\\';
            *to++ = k[1];
            return to;
        }
    if (isprint((unsigned char)c)) {
        *to++ = c;
        return to;
    }
    return to + sprintf(to, "\\x%02x", (unsigned char)c);
}

/* Between quotes; to has room for four times n, and two more. */
static char *
put_quoted(char *to, const char *word, size_t n)
{
    *to++ = '"';
    while (n > 0) {
        size_t good = text_first_invalid(word, n);
        for (size_t i = 0; i < good; i++)
            to = word[i] & 0x80 ? (*to = word[i], to + 1) : put_byte(to, word[i]);
        if (good < n)
            to = put_byte(to, word[good++]);
        word += good;
        n -= good;
    }
    *to++ = '"';
    return to;
}

/* Returns where to cut a word: not in the middle of a character. */
static size_t
shown_length(const struct resp_arg *a)
{
    size_t n = a->len;
    if (n <= WORD_MAX)
        return n;
    for (n = WORD_MAX; n > WORD_MAX - 4 && ((unsigned char)a->data[n] & 0xC0) == 0x80;)
        n--;
    return n;
}

static char *
put_word(char *to, const struct resp_arg *a)
{
    size_t n = shown_length(a);
    if (is_plain(a->data, n))
        to = mempcpy(to, a->data, n);
    else
        to = put_quoted(to, a->data, n);
    return n < a->len ? to + sprintf(to, "...(%zu more bytes)", a->len - n) : to;
}

bool
request_log_words(
    char *to, size_t room, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    char *begin = to, *end = to + room - SHOWN_MAX;
    bool open = true;
    int i = 0;
    for (; i < argc && i < WORDS_MAX && to < end && (row || i == 0); i++) {
        if (i > 0)
            *to++ = ' ';
        if (row && secret_is(row, argc, argv, i)) {
            to = stpcpy(to, SECRET_SHOWN);
            open = false;
        } else {
            to = put_word(to, &argv[i]);
        }
    }
    if (i < argc)
        to += sprintf(to, " ...(%d more words)", argc - i);
    *to = '\0';
    return open && row && (size_t)(to - begin) < room;
}

/* ---- the line -------------------------------------------------------------------------------- */

static const char *
logging_reason(uint32_t notes)
{
    if (notes & REQUEST_FAILED)
        return "failed";
    return notes & REQUEST_SLOW ? "slow" : "sampled";
}

/* The error's text, or its code alone where the text may repeat a secret. */
static void
put_error(struct log_record *r, const char *reply, size_t n, bool whole)
{
    const char *end = memchr(reply, '\r', n);
    n = end ? (size_t)(end - reply) : n;
    if (!whole)
        n = strcspn(reply, " \r") < n ? strcspn(reply, " \r") : n;
    log_put(r, "error", "%.*s", (int)(n < LOG_VALUE_MAX ? n : LOG_VALUE_MAX), reply);
}

void
request_log(struct engine *e, const struct session *s, const struct command_row *row, int argc,
    const struct resp_arg *argv, const struct resp_out *out, size_t mark)
{
    const struct request_now *now = &e->exec.request.now;
    const struct buf *b = out->buf;
    char words[LOG_TEXT_MAX - 16];
    struct log_record r;
    bool open = request_log_words(words, sizeof words, row, argc, argv);
    log_begin(&r, LOG_LEVEL_NOTICE, "command: %s", words);
    request_add_log_context(e, &r);
    log_put(&r, "addr", "%s", s->peer);
    log_put(&r, "us", "%lu", (unsigned long)(now->ns / 1000));
    log_put(&r, "why", "%s", logging_reason(now->notes));
    if (b->len > mark && b->data[mark] == '-')
        put_error(&r, b->data + mark + 1, b->len - mark - 1, open);
    log_end(&r);
}
