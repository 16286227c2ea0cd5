/* fuzz_records.c - libFuzzer target of the records of TLS 1.3.
 *
 * Byte 0 chooses. An even one: the rest is what came from the socket. Property: nothing is opened, as
 * nobody has the keys, and no byte beyond the end is read.
 * An odd one: the rest is cut at each 0xff into what stands inside of records, which a client with good
 * keys has sealed. Property: text comes out as it went in, without what stands behind it; before a record
 * is whole nothing comes; after a new key the next record is understood.
 */
#include <stdint.h>
#include <stdlib.h>

#include "lib/base/xassert.h"
#include "tests/lib/tls_raw.h"

#define SUITE 0x1301u
#define APPLICATION_DATA 0x17

static char text[TLS_RECORD_ROOM];

static void
begin(struct tls_records *r, const struct tls_keys *in, const struct tls_keys *out)
{
    *r = (struct tls_records){.in.keys = *in, .out.keys = *out};
    xassert(tls_records_begin(r, SUITE));
}

static void
read_socket(struct tls_records *r, const uint8_t *bytes, size_t n)
{
    char *exact = malloc(n + 1);
    size_t len, used;
    xassert(exact);
    exact = realloc(exact, n > 0 ? n : 1);
    memcpy(exact, bytes, n);
    enum tls_opened how = tls_records_open(r, exact, n, text, &len, &used);
    xassert((how == TLS_OPENED_MORE || how == TLS_OPENED_BAD) && len == 0 && used == 0);
    free(exact);
}

/* Returns whether the connection goes on. */
static bool
read_record(struct tls_records *ours, struct tls_records *client, const uint8_t *inner, size_t n)
{
    unsigned char *record = malloc(n + TLS_RAW_AROUND);
    size_t len, used, end = n;
    xassert(record);
    tls_raw_seal(client, inner, n, record);
    const char *bytes = (const char *)record;
    if (n <= TLS_RECORD_ROOM && n > 0)
        xassert(tls_records_open(ours, bytes, n + TLS_RAW_AROUND - 1, text, &len, &used) ==
            TLS_OPENED_MORE);
    enum tls_opened how = tls_records_open(ours, bytes, n + TLS_RAW_AROUND, text, &len, &used);
    while (end > 0 && inner[end - 1] == 0)
        end--;
    if (how == TLS_OPENED && end > 0 && inner[end - 1] == APPLICATION_DATA)
        xassert(len == end - 1 && memcmp(text, inner, len) == 0);
    else
        xassert(len == 0);
    xassert(used == (how == TLS_OPENED ? n + TLS_RAW_AROUND : 0));
    free(record);
    return how == TLS_OPENED;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    static const struct tls_keys theirs = {.secret = "theirs"}, own = {.secret = "own"};
    struct tls_records ours, client;
    if (len == 0)
        return 0;
    begin(&ours, &theirs, &own);
    begin(&client, &own, &theirs);
    if (bytes[0] % 2 == 0)
        read_socket(&ours, bytes + 1, len - 1);
    for (size_t at = 1, n; bytes[0] % 2 == 1 && at < len; at += n + 1) {
        const uint8_t *end = memchr(bytes + at, 0xff, len - at);
        n = end ? (size_t)(end - bytes) - at : len - at;
        if (!read_record(&ours, &client, bytes + at, n))
            break;
        if (memcmp(&ours.in.keys, &client.out.keys, sizeof ours.in.keys) != 0) { /* a new key */
            tls_records_end(&client);
            begin(&client, &own, &ours.in.keys);
        }
    }
    tls_records_end(&ours);
    tls_records_end(&client);
    return 0;
}
