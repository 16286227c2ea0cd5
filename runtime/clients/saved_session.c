/* saved_session.c - writes and applies a session's saved requests (see saved_session.h). */
#include "runtime/clients/saved_session.h"

#include <stdio.h>
#include <string.h>

#include "runtime/clients/cmd_client_options.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/clients/tracking.h"
#include "runtime/clients/watch.h"

static void
save_trace(const struct request_next *next, struct resp_out *out)
{
    char id[TRACEPARENT_ID_TEXT], span[TRACEPARENT_SPAN_TEXT], text[sizeof id + sizeof span + 8];
    if (next->trace.span == 0)
        return;
    traceparent_id_text(&next->trace, id);
    traceparent_span_text(next->trace.span, span);
    snprintf(text, sizeof text, "00-%s-%s-%02x", id, span, next->trace.flags);
    resp_out_array(out, 4);
    resp_out_bulk_str(out, "CLIENT");
    resp_out_bulk_str(out, "TRACE");
    resp_out_bulk_str(out, next->once ? "NEXT" : "CONNECTION");
    resp_out_bulk_str(out, text);
}

void
saved_session_write(
    const struct engine *e, const struct session *s, bool has_room, struct resp_out *out)
{
    cmd_client_options_save(s, out);
    save_trace(&s->next, out);
    if (s->flags & SESSION_TRACKING)
        tracking_save(e, s, out);
    watch_save(s, has_room, out);
    subscriptions_save(s, out);
}

static bool
word_equals(const struct resp_arg *word, const char *name)
{
    return word->len == strlen(name) && strncasecmp(word->data, name, word->len) == 0;
}

enum saved_session_result
saved_session_take(struct engine *e, struct session *s, const struct resp_request *request)
{
    static const struct {
        const char *name;
        enum channels_kind kind;
        bool listens;
    } names[] = {{"SUBSCRIBE", CHANNELS_PLAIN, true}, {"PSUBSCRIBE", CHANNELS_PATTERNS, true},
        {"SSUBSCRIBE", CHANNELS_SHARD, true}, {"UNSUBSCRIBE", CHANNELS_PLAIN, false},
        {"PUNSUBSCRIBE", CHANNELS_PATTERNS, false}, {"SUNSUBSCRIBE", CHANNELS_SHARD, false}};
    const struct resp_arg *name = &request->argv[0];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (word_equals(name, names[i].name))
            return subscriptions_resume(
                       e, s, names[i].kind, names[i].listens, request->argc, request->argv)
                ? SAVED_SESSION_TAKEN
                : SAVED_SESSION_REFUSED;
    if (word_equals(name, TRACKING_SAVED))
        return tracking_resume(e, s, request->argc, request->argv) ? SAVED_SESSION_TAKEN
                                                                   : SAVED_SESSION_REFUSED;
    if (word_equals(name, WATCH_SAVED))
        return watch_resume(e, s, request->argc, request->argv) ? SAVED_SESSION_TAKEN
                                                                : SAVED_SESSION_REFUSED;
    return SAVED_SESSION_OTHER;
}
