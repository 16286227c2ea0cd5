/* restore_requests.c - see restore_requests.h. */
#include "cli/restore/restore_requests.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/transfer/import_request.h"
#include "cli/transfer/value_commands.h"

#define REQUEST_DEFAULT_MAX (1ull << 30) /* of client-query-buffer-limit */
#define FRAME_BYTES 128u                 /* of a request, beside its key and value */
#define NAME_SHOWN 100u                  /* bytes of a key in a message */

struct longest {
    uint64_t word, request;
};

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

void
restore_requests_begin(struct restore_requests *q, struct restore_servers *s)
{
    *q = (struct restore_requests){
        .word_max = lowest_limit(s, "proto-max-bulk-len", RESP_BULK_DEFAULT_MAX),
        .request_max = lowest_limit(s, "client-query-buffer-limit", REQUEST_DEFAULT_MAX)};
}

static bool
measure(void *arg, int argc, const struct resp_arg *argv)
{
    struct longest *longest = arg;
    uint64_t request = FRAME_BYTES;
    for (int i = 0; i < argc; i++) {
        longest->word = MAX(longest->word, argv[i].len);
        request += argv[i].len;
    }
    longest->request = MAX(longest->request, request);
    return true;
}

/* As import_pipe.c sends it: whole if it fits in one word, else by the commands that build it. */
static struct longest
longest_of(struct restore_requests *q, const struct item *item)
{
    const uint64_t payload = item->value.len + IMPORT_PAYLOAD_BYTES;
    const struct longest whole = {
        MAX(payload, item->key.len), FRAME_BYTES + item->key.len + payload};
    struct longest part = {0};
    char why[VALUE_ERROR_MAX];
    if (item->kind != ITEM_KEY || payload <= q->word_max)
        return whole;
    return value_to_commands(&q->value, item, measure, &part, why) ? part : whole;
}

bool
restore_requests_add(struct restore_requests *q, struct restore_servers *s, const struct item *item)
{
    if (import_pipe_skips(item))
        return true;
    q->has_function |= item->kind == ITEM_FUNCTION;
    q->has_index |= item->kind == ITEM_INDEX;
    const struct longest longest = longest_of(q, item);
    const bool word_fits = longest.word <= q->word_max;
    if (word_fits && longest.request <= q->request_max)
        return true;
    const struct resp_arg name = item->kind == ITEM_KEY ? item->key
                                                        : import_text("a library or index");
    return restore_servers_fail(s, "'%.*s' is too long for one request: raise %s above %" PRIu64,
        (int)MIN(name.len, NAME_SHOWN), name.data,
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
}
