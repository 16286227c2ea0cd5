/* libraries.c - see libraries.h. */
#include "sentinel/node/libraries.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log.h"
#include "sentinel/need.h"
#include "sentinel/node/home.h"
#include "sentinel/node/node_leaders.h"

#define COPY_MS 4000 /* CLUSTER SETSLOT waits twice as long */
#define IDLE_MS 2000 /* connections stay for the next slot of a reshard */
/* A reshard asks for each slot. So much code is not compared again for a while. */
#define LARGE_BYTES (64u << 10)
#define LARGE_MS 1000

struct libraries {
    /* Not the agent's usual connection to its server: CLIENT PAUSE may hold FUNCTION LOAD back. */
    struct peer *here, *source;
    char source_id[SENTINEL_ID + 1];
    bool runs;
    int64_t began_ms;
    size_t bytes;   /* of code that this copy has read */
    json_t *own;    /* checksums of the own server's libraries, by name */
    json_t *warned; /* warnings that were logged since the last idle time, as keys */
    /* the last copy that has ended, and the latest `since_ms` for which it counts */
    char copied_id[SENTINEL_ID + 1];
    int64_t copied_ms;
};

static void
disconnect(struct libraries *l)
{
    peer_close(l->here);
    peer_close(l->source);
    l->here = l->source = NULL;
}

static void
end_copy(struct sentinel *s)
{
    struct libraries *l = s->node->libraries;
    l->runs = false;
    memcpy(l->copied_id, l->source_id, sizeof l->copied_id);
    l->copied_ms = l->began_ms + (l->bytes > LARGE_BYTES ? LARGE_MS : 0);
    s->hurries = true;
}

static bool
is_news(struct libraries *l, const char *text)
{
    bool known = json_object_get(l->warned, text) != NULL;
    json_object_set_new_nocheck(l->warned, text, json_true());
    return !known;
}

static void
warn_of_failure(struct libraries *l, const char *why)
{
    if (is_news(l, why))
        log_warning("cannot copy all function libraries from %.8s with its slots: %.300s; load the "
                    "missing ones here with FUNCTION LOAD",
            l->source_id, why);
}

static void
abandon_copy(void *arg, const char *why)
{
    struct sentinel *s = arg;
    struct libraries *l = s->node->libraries;
    if (l->runs) {
        warn_of_failure(l, why);
        end_copy(s);
    }
    disconnect(l);
}

/* ---- replies --------------------------------------------------------------------------------- */

/* Of one element of FUNCTION LIST. NULL: it has no such string. */
static const struct resp_value *
field_of(const struct resp_value *library, const char *name)
{
    for (size_t i = 0; library->type == RESP_ARRAY && i + 1 < library->count; i += 2) {
        const struct resp_value *key = &library->child[i], *value = key + 1;
        if (key->text && strcmp(key->text, name) == 0 && value->type == RESP_BULK)
            return value;
    }
    return NULL;
}

static json_int_t
checksum_of(const struct resp_value *code)
{
    return (json_int_t)crc64(0, code->text, code->len);
}

typedef void library_fn(struct sentinel *s, const char *name, const struct resp_value *code);

/* False: the reply is no list, and the copy has ended. */
static bool
each_library(struct sentinel *s, const struct resp_value *list, library_fn *fn)
{
    if (list->type != RESP_ARRAY) {
        abandon_copy(s, list->text ? list->text : "FUNCTION LIST returned no list");
        return false;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct resp_value *name = field_of(&list->child[i], "library_name");
        const struct resp_value *code = field_of(&list->child[i], "library_code");
        if (!name || !code)
            continue;
        s->node->libraries->bytes += code->len;
        fn(s, name->text, code);
    }
    return true;
}

static void
take_loaded(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct libraries *l = s->node->libraries;
    if (v->type == RESP_BULK)
        log_notice("%s the function library '%.100s' with the slots of %.8s",
            json_object_get(l->own, v->text) ? "replaced" : "copied", v->text, l->source_id);
    else
        warn_of_failure(l, v->text ? v->text : "FUNCTION LOAD returned no name");
    if (peer_waits(l->here) == 0)
        end_copy(s);
}

static void
load_library(struct sentinel *s, const char *name, const struct resp_value *code)
{
    struct libraries *l = s->node->libraries;
    const json_t *own = json_object_get(l->own, name);
    const char *const words[] = {"FUNCTION", "LOAD", "REPLACE", code->text};
    const size_t len[] = {strlen(words[0]), strlen(words[1]), strlen(words[2]), code->len};
    if (own && json_integer_value(own) == checksum_of(code))
        return;
    if (!own || roster_count_slots(&s->node->roster, node_own_group(s)) == 0)
        peer_ask_words(l->here, take_loaded, s, 4, words, len);
    else if (is_news(l, name))
        log_warning("the function library '%.100s' has different code on %.8s, whose slots move "
                    "here: this node keeps its own. FUNCTION LOAD REPLACE changes it",
            name, l->source_id);
}

static void
take_source_list(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    if (each_library(s, v, load_library) && peer_waits(s->node->libraries->here) == 0)
        end_copy(s);
}

static void
note_library(struct sentinel *s, const char *name, const struct resp_value *code)
{
    json_object_set_new_nocheck(s->node->libraries->own, name, json_integer(checksum_of(code)));
}

static void
take_own_list(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct libraries *l = s->node->libraries;
    json_object_clear(l->own);
    if (each_library(s, v, note_library))
        peer_ask(l->source, take_source_list, s, "FUNCTION", "LIST", "WITHCODE", NULL);
}

/* ---- the module ------------------------------------------------------------------------------ */

static void
begin_copy(struct sentinel *s, const struct roster_node *source)
{
    struct libraries *l = s->node->libraries;
    const struct peer_callbacks callbacks = {.lost = abandon_copy, .arg = s};
    struct endpoint at;
    if (!l->source || strcmp(l->source_id, source->id) != 0) {
        disconnect(l);
        node_endpoint(s, source, &at);
        l->source = home_connect(s, &at, s->settings.tls_links, &callbacks);
        l->here = home_connect(s, &s->node->server, s->settings.tls_server, &callbacks);
        memcpy(l->source_id, source->id, sizeof l->source_id);
    }
    l->runs = true;
    l->began_ms = clock_ms();
    l->bytes = 0;
    peer_ask(l->here, take_own_list, s, "FUNCTION", "LIST", "WITHCODE", NULL);
}

bool
libraries_are_copied(struct sentinel *s, const char *group, int64_t since_ms)
{
    const struct libraries *l = s->node->libraries;
    const struct roster_node *source = node_leader(s, group);
    if (!source || (strcmp(l->copied_id, source->id) == 0 && l->copied_ms >= since_ms))
        return true;
    if (!l->runs)
        begin_copy(s, source);
    return false;
}

void
libraries_turn(struct sentinel *s)
{
    struct libraries *l = s->node->libraries;
    int64_t passed_ms = clock_ms() - l->began_ms;
    if (l->runs && passed_ms > COPY_MS) {
        abandon_copy(s, "a server did not answer in time");
    } else if (!l->runs && passed_ms > IDLE_MS) {
        disconnect(l);
        json_object_clear(l->warned);
    }
}

void
libraries_open(struct sentinel *s)
{
    struct libraries *l = s->node->libraries = need(sizeof *l);
    l->own = needed(json_object());
    l->warned = needed(json_object());
}

void
libraries_close(struct sentinel *s)
{
    struct libraries *l = s->node->libraries;
    disconnect(l);
    json_decref(l->own);
    json_decref(l->warned);
    free(l);
}
