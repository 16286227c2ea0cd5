/* tls_pem.c - see tls_pem.h.
 *
 * OpenSSL skips what it does not know as the beginning of a block. So it would also skip a
 * certificate whose first line is damaged; but then the last line of that block stands alone.
 */
#include "lib/base/tls/tls_pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/bytes.h"
#include "lib/base/xassert.h"

#define BEGIN "-----BEGIN "
#define END "-----END "
#define DASHES "-----"

static bool
begins_with(const char *line, size_t len, const char *mark)
{
    return len >= strlen(mark) && memcmp(line, mark, strlen(mark)) == 0;
}

static bool
ends_with_dashes(const char *line, size_t len)
{
    while (len > 0 && (line[len - 1] == '\r' || line[len - 1] == ' ' || line[len - 1] == '\t'))
        len--;
    return len > strlen(BEGIN) && memcmp(line + len - strlen(DASHES), DASHES, strlen(DASHES)) == 0;
}

/* Does the text break off in the first line of a block? */
static bool
is_partial_begin_line(const char *line, size_t len)
{
    size_t n = len < strlen(BEGIN) ? len : strlen(BEGIN);
    return len > 0 && memcmp(line, BEGIN, n) == 0 && !ends_with_dashes(line, len);
}

/* DER begins with a sequence whose length has two bytes. */
static bool
is_binary(const char *text, size_t len)
{
    return begins_with(text, len, "\x30\x82");
}

/* Checks the lines between blocks. NULL: nothing is wrong there. */
static const char *
fault_between_blocks(const char *text, size_t len)
{
    const char *end = text + len;
    bool inside = false;
    if (is_binary(text, len))
        return "is in binary form (DER or PKCS #12): convert it to PEM with openssl x509 or pkcs12";
    if (memchr(text, '\0', len))
        return "is damaged or truncated (it contains NUL bytes)";
    for (const char *line = text, *next; line < end; line = next) {
        const char *newline = memchr(line, '\n', (size_t)(end - line));
        size_t n = (size_t)((newline ? newline : end) - line);
        next = newline ? newline + 1 : end;
        bool ends = begins_with(line, n, END);
        if (ends && !inside)
            return "is damaged (an END line has no BEGIN line)";
        if (!inside && !newline && is_partial_begin_line(line, n))
            return "is truncated (its last line begins a PEM block)";
        inside = !ends && (inside || (begins_with(line, n, BEGIN) && ends_with_dashes(line, n)));
    }
    return NULL;
}

/* No file may ask for a password at the terminal. */
static int
no_password(char *to, int room, int writes, void *arg)
{
    (void)to;
    (void)room;
    (void)writes;
    (void)arg;
    return -1;
}

/* OpenSSL has returned no certificate: is that because the text has ended? */
static bool
has_ended(void)
{
    unsigned long e = ERR_peek_last_error();
    return ERR_GET_LIB(e) == ERR_LIB_PEM && ERR_GET_REASON(e) == PEM_R_NO_START_LINE;
}

STACK_OF(X509) * tls_pem_read(const char *text, size_t len, char why[TLS_PEM_WHY_MAX])
{
    size_t mark = bytes_order_mark(text, len);
    text += mark;
    len -= mark;
    const char *fault = fault_between_blocks(text, len);
    if (fault) {
        snprintf(why, TLS_PEM_WHY_MAX, "%s", fault);
        return NULL;
    }
    BIO *b = BIO_new_mem_buf(text, (int)len);
    STACK_OF(X509) *all = sk_X509_new_null();
    X509 *x;
    xassert(b && all);
    ERR_clear_error();
    while ((x = PEM_read_bio_X509_AUX(b, NULL, no_password, NULL)) != NULL)
        xassert(sk_X509_push(all, x) > 0);
    if (!has_ended()) {
        const char *reason = ERR_reason_error_string(ERR_peek_last_error());
        snprintf(why, TLS_PEM_WHY_MAX,
            "is damaged or truncated after %d complete certificates (%s)", sk_X509_num(all),
            reason ? reason : "unknown error");
        sk_X509_pop_free(all, X509_free);
        all = NULL;
    }
    ERR_clear_error();
    BIO_free(b);
    return all;
}
