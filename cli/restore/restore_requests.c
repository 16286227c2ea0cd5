/* restore_requests.c - see restore_requests.h. */
#include "cli/restore/restore_requests.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/transfer/import_request.h"
#include "cli/transfer/value_commands.h"
#include "lib/format/restore_pieces.h"

#define REQUEST_DEFAULT_MAX (1ull << 30) /* of client-query-buffer-limit */

static uint64_t
lowest_limit(struct restore_servers *s, const char *name, uint64_t usual)
{
    uint64_t lowest = UINT64_MAX;
    char text[PATH_MAX];
    for (unsigned i = 0; i < s->count; i++) {
        const bool tells = restore_servers_parameter(s, &s->all[i], name, text);
        lowest = MIN(lowest, tells ? strtoull(text, NULL, 10) : usual);
    }
    return lowest;
}

static uint64_t
large_bytes(struct restore_servers *s)
{
    uint64_t least = UINT64_MAX;
    for (unsigned i = 0; i < s->count; i++) {
        struct resp_value *info = restore_servers_ask(s, &s->all[i], RESTORE_WORDS("INFO"));
        const uint64_t region = restore_servers_number(info, "region_limit_bytes");
        const uint64_t bytes = MAX(region / RESTORE_PIECES_PART, RESTORE_PIECES_FROM_BYTES);
        least = MIN(least, bytes);
        resp_value_destroy(info);
    }
    return least;
}

void
restore_requests_begin(struct restore_requests *q, struct restore_servers *s)
{
    *q = (struct restore_requests){
        .word_max = lowest_limit(s, "proto-max-bulk-len", RESP_BULK_DEFAULT_MAX),
        .request_max = lowest_limit(s, "client-query-buffer-limit", REQUEST_DEFAULT_MAX)};
    const uint64_t large = large_bytes(s), fits = MIN(q->word_max, q->request_max) / 2;
    s->pieces = (struct value_pieces_rules){
        .large_bytes = MIN(large, fits), .string_max = q->word_max};
}

/* A server that does not let this be asked counts as one that has them all. */
static uint32_t
missing_commands(struct restore_servers *s, struct restore_server *server)
{
    static const char *const names[] = {RESTORE_PIECES_COMMANDS};
    uint32_t missing = 0;
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        struct resp_value *row = restore_servers_ask(
            s, server, RESTORE_WORDS("COMMAND", "INFO", names[i]));
        if (row && row->type == RESP_ARRAY && row->count == 1 && row->child->type == RESP_NULL)
            missing |= 1u << i;
        resp_value_destroy(row);
    }
    return missing;
}

static void
ask_for_commands(struct restore_requests *q, struct restore_servers *s)
{
    q->knows_commands = s->pieces.appends = true;
    for (unsigned i = 0; i < s->count; i++)
        s->pieces.missing |= missing_commands(s, &s->all[i]);
}

static bool
measure(void *arg, int argc, const struct resp_arg *argv)
{
    struct restore_sent *sent = arg;
    uint64_t request = RESTORE_FRAME_BYTES;
    for (int i = 0; i < argc; i++) {
        sent->word = MAX(sent->word, argv[i].len);
        request += argv[i].len;
    }
    sent->request = MAX(sent->request, request);
    return true;
}

static bool
measure_piece(void *arg, int argc, const struct resp_arg *argv)
{
    struct restore_sent *sent = arg;
    char digits[DECIMAL_DIGITS];
    sent->log_bytes += strlen("*\r\n") + decimal_write(argc, digits);
    for (int i = 0; i < argc; i++)
        sent->log_bytes += strlen("$\r\n\r\n") + decimal_write((int64_t)argv[i].len, digits) +
            argv[i].len;
    if (argc == 4 && item_word_is(argv, "restore"))
        buf_append(&sent->first, argv[3].data + 1, argv[3].len - IMPORT_PAYLOAD_BYTES);
    return measure(sent, argc, argv);
}

/* As import_pipe.c sends it: in pieces, or whole if it fits in one word, or else by the commands of
 * an import. */
static void
measure_item(struct restore_requests *q, struct restore_servers *s, const struct item *item)
{
    const uint64_t payload = item->value.len + IMPORT_PAYLOAD_BYTES;
    char why[VALUE_ERROR_MAX];
    buf_destroy(&q->sent.first);
    q->sent = (struct restore_sent){0};
    if (!q->knows_commands && value_pieces_is_large(&s->pieces, item))
        ask_for_commands(q, s);
    if (value_pieces_apply(&s->pieces, item) && value_pieces_make(item, measure_piece, &q->sent))
        return;
    if (item->kind == ITEM_KEY && payload > q->word_max &&
        value_to_commands(&q->value, item, measure, &q->sent, why))
        return;
    q->sent.word = MAX(payload, item->key.len);
    q->sent.request = RESTORE_FRAME_BYTES + item->key.len + payload;
}

bool
restore_requests_add(struct restore_requests *q, struct restore_servers *s, const struct item *item)
{
    if (import_pipe_skips(item))
        return true;
    q->has_function |= item->kind == ITEM_FUNCTION;
    q->has_index |= item->kind == ITEM_INDEX;
    measure_item(q, s, item);
    const struct restore_sent longest = q->sent;
    const bool word_fits = longest.word <= q->word_max;
    if (word_fits && longest.request <= q->request_max)
        return true;
    const struct resp_arg name = item->kind == ITEM_KEY ? item->key
                                                        : import_text("a library or index");
    return restore_servers_fail(s, "'%.*s' is too long for one request: raise %s above %" PRIu64,
        (int)MIN(name.len, RESTORE_NAME_SHOWN), name.data,
        word_fits ? "client-query-buffer-limit" : "proto-max-bulk-len",
        word_fits ? longest.request : longest.word);
}

/* The words are no valid call. The server looks at the user's rights before it looks at them. */
static bool
may_run(struct restore_servers *s, struct restore_server *server, const char *const *words)
{
    struct resp_value *reply = restore_servers_ask(s, server, words);
    const bool may = reply && reply->type == RESP_ERROR &&
        strncmp(reply->text, "NOPERM", strlen("NOPERM")) != 0 &&
        !strstr(reply->text, "unknown command");
    resp_value_destroy(reply);
    return may;
}

bool
restore_requests_are_allowed(
    const struct restore_requests *q, struct restore_servers *s, struct restore_server *server)
{
    return (!q->has_function || may_run(s, server, RESTORE_WORDS("FUNCTION", "LOAD", "no code"))) &&
        (!q->has_index ||
            may_run(s, server, RESTORE_WORDS("FT.CREATE", "any", "SCHEMA", "field", "no type")));
}

void
restore_requests_end(struct restore_requests *q)
{
    rdb_value_free(&q->value);
    buf_destroy(&q->sent.first);
}
