/* libraries.c - see libraries.h. */
#include "sentinel/node/slots/libraries.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/node_primaries.h"

#define COPY_MS 4000 /* CLUSTER SETSLOT waits twice as long */
#define IDLE_MS 2000 /* connections stay for the next slot of a reshard */
/* A reshard asks for a copy with each slot. More code than this is compared once in LARGE_MS. */
#define LARGE_BYTES (64u << 10)
#define LARGE_MS 1000

struct copy {
    char source_id[SENTINEL_ID + 1], target_id[SENTINEL_ID + 1]; /* one of them is this node */
    char error[300];                                             /* the last one; "": none */
};

struct libraries {
    /* Not the agent's usual connection to its server: CLIENT PAUSE may hold FUNCTION LOAD back. */
    struct peer *source, *target;
    struct copy copy;
    bool runs;
    int64_t began_ms;
    size_t bytes;   /* of code that this copy has read */
    json_t *known;  /* checksums of the target's libraries, by name */
    json_t *warned; /* warnings that were logged since the last idle time, as keys */
    /* the last copy that has ended, and the latest `since_ms` for which it counts */
    struct copy copied;
    int64_t copied_ms;
};

static void
disconnect(struct libraries *l)
{
    peer_close(l->target);
    peer_close(l->source);
    l->target = l->source = NULL;
}

static void
end_copy(struct sentinel *s)
{
    struct libraries *l = s->node->libraries;
    l->runs = false;
    l->copied = l->copy;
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
    snprintf(l->copy.error, sizeof l->copy.error, "%s", why);
    if (is_news(l, why))
        log_warning("cannot copy all function libraries from %.8s to %.8s: %s; load the missing "
                    "ones with FUNCTION LOAD",
            l->copy.source_id, l->copy.target_id, l->copy.error);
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

/* Returns a field of one element of FUNCTION LIST. NULL: it has no such string. */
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
        log_notice("copied the function library '%.100s' from %.8s to %.8s%s", v->text,
            l->copy.source_id, l->copy.target_id,
            json_object_get(l->known, v->text) ? ", replacing different code" : "");
    else
        warn_of_failure(l, v->text ? v->text : "FUNCTION LOAD returned no name");
    if (peer_pending(l->target) == 0)
        end_copy(s);
}

static void
load_library(struct sentinel *s, const char *name, const struct resp_value *code)
{
    struct libraries *l = s->node->libraries;
    const struct stored_node *target = stored_map_find(&s->node->map, l->copy.target_id);
    const json_t *known = json_object_get(l->known, name);
    const char *const words[] = {"FUNCTION", "LOAD", "REPLACE", code->text};
    const size_t len[] = {strlen(words[0]), strlen(words[1]), strlen(words[2]), code->len};
    if (known && json_integer_value(known) == checksum_of(code))
        return;
    if (!known || (target && stored_map_count_slots(&s->node->map, target->group) == 0))
        peer_ask_words(l->target, take_loaded, s, 4, words, len);
    else if (is_news(l, name))
        log_warning("the function library '%.100s' has different code on %.8s, whose keys move "
                    "to %.8s: the target keeps its own. FUNCTION LOAD REPLACE changes it",
            name, l->copy.source_id, l->copy.target_id);
}

static void
take_source_list(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    if (each_library(s, v, load_library) && peer_pending(s->node->libraries->target) == 0)
        end_copy(s);
}

static void
note_library(struct sentinel *s, const char *name, const struct resp_value *code)
{
    json_object_set_new_nocheck(s->node->libraries->known, name, json_integer(checksum_of(code)));
}

static void
take_target_list(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct libraries *l = s->node->libraries;
    json_object_clear(l->known);
    if (each_library(s, v, note_library))
        peer_ask(l->source, take_source_list, s, "FUNCTION", "LIST", "WITHCODE", NULL);
}

/* ---- the module ------------------------------------------------------------------------------ */

static bool
is_between(const struct copy *c, const struct stored_node *source, const struct stored_node *target)
{
    return strcmp(c->source_id, source->id) == 0 && strcmp(c->target_id, target->id) == 0;
}

static struct peer *
connect_to(struct sentinel *s, const struct stored_node *node)
{
    const struct peer_callbacks callbacks = {.lost = abandon_copy, .arg = s};
    struct endpoint at;
    if (strcmp(node->id, s->id) == 0)
        return node_connect(s, &s->node->server, s->settings.tls_server, &callbacks);
    node_endpoint(s, node, &at);
    return node_connect(s, &at, s->settings.tls_links, &callbacks);
}

static void
begin_copy(struct sentinel *s, const struct stored_node *source, const struct stored_node *target)
{
    struct libraries *l = s->node->libraries;
    if (!l->source || !is_between(&l->copy, source, target)) {
        disconnect(l);
        l->source = connect_to(s, source);
        l->target = connect_to(s, target);
        memcpy(l->copy.source_id, source->id, sizeof l->copy.source_id);
        memcpy(l->copy.target_id, target->id, sizeof l->copy.target_id);
    }
    l->copy.error[0] = '\0';
    l->runs = true;
    l->began_ms = clock_ms();
    l->bytes = 0;
    peer_ask(l->target, take_target_list, s, "FUNCTION", "LIST", "WITHCODE", NULL);
}

static const char *
await_copy(struct sentinel *s, const struct stored_node *source, const struct stored_node *target,
    int64_t since_ms)
{
    const struct libraries *l = s->node->libraries;
    if (!source || !target)
        return "a shard has no primary";
    if (is_between(&l->copied, source, target) && l->copied_ms >= since_ms)
        return l->copied.error;
    if (!l->runs)
        begin_copy(s, source, target);
    return NULL;
}

const char *
libraries_copy_from(struct sentinel *s, const char *group, int64_t since_ms)
{
    return await_copy(s, node_primary(s, group), stored_map_find(&s->node->map, s->id), since_ms);
}

const char *
libraries_copy_to(struct sentinel *s, const char *group, int64_t since_ms)
{
    return await_copy(s, stored_map_find(&s->node->map, s->id), node_primary(s, group), since_ms);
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
    l->known = needed(json_object());
    l->warned = needed(json_object());
}

void
libraries_close(struct sentinel *s)
{
    struct libraries *l = s->node->libraries;
    disconnect(l);
    json_decref(l->known);
    json_decref(l->warned);
    free(l);
}
