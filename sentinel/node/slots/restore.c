/* restore.c - see restore.h. */
#include "sentinel/node/slots/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/kept.h"
#include "lib/base/log/log.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/slots/stray_keys.h"

#define PAUSE_MS 1000 /* between passes */
#define WARN_MS 60000
#define BATCH_KEYS 64u
#define BATCH_KEYS_MAX 65536u /* a slot with so many conflicts is left as it is */
#define MIGRATE_TIMEOUT_MS "10000"
#define MIGRATE_WORDS 10 /* before the keys, at most */

struct restore {
    struct sentinel *sentinel;
    struct peer *server; /* during a pass; MIGRATE would block the connection of own_server.h */
    int64_t found_ms;    /* when the file was found; 0: it was not */
    int64_t next_ms, warned_ms;
    int slot;
    unsigned batch; /* keys to list */
    bool is_last;   /* the batch has all remaining keys of the slot */
    char owner[SENTINEL_ID + 1];
    char failed[SENTINEL_ID + 1]; /* the last shard that took no keys in this pass; "": none */
    char **supplied;              /* shards that were sent the libraries in this pass */
    bool awaits_libraries;
};

static void list_keys(struct restore *r);

static void
end_pass(struct restore *r)
{
    peer_close(r->server);
    r->server = NULL;
    names_clear(&r->supplied);
    r->awaits_libraries = false;
    r->found_ms = 0;
    r->next_ms = clock_ms() + PAUSE_MS;
}

static void
next_slot(struct restore *r)
{
    const struct slot_set *slots = stray_keys_slots(r->sentinel);
    while (slots && (r->slot = slot_set_next(slots, r->slot)) >= 0) {
        const char *owner = stored_map_owner(&r->sentinel->node->map, r->slot);
        if (!owner || strcmp(owner, r->failed) == 0)
            continue;
        snprintf(r->owner, sizeof r->owner, "%s", owner);
        r->batch = BATCH_KEYS;
        list_keys(r);
        return;
    }
    if (slots && !r->failed[0] && unlink(KEPT_RESTORED_KEYS) == 0)
        log_notice("finished moving restored keys to the nodes that serve their slots");
    end_pass(r);
}

static void
skip_owner(struct restore *r, const char *why)
{
    if (!r->warned_ms || clock_ms() - r->warned_ms > WARN_MS) {
        log_warning("cannot move the restored keys of slot %d yet: %s; retrying", r->slot, why);
        r->warned_ms = clock_ms();
    }
    memcpy(r->failed, r->owner, sizeof r->failed);
    next_slot(r);
}

static void
take_migrated(void *arg, const struct resp_value *v)
{
    struct restore *r = arg;
    if (v->type == RESP_ERROR && !strstr(v->text, "BUSYKEY")) {
        skip_owner(r, v->text);
        return;
    }
    /* Keys that stayed are listed again, so the next batch must reach beyond them. */
    if (v->type != RESP_SIMPLE || strcmp(v->text, "OK") != 0)
        r->batch *= 2;
    if (r->is_last || r->batch > BATCH_KEYS_MAX)
        next_slot(r);
    else
        list_keys(r);
}

static void
migrate_keys(struct restore *r, const struct stored_node *to, const struct resp_value *keys)
{
    const struct node *node = r->sentinel->node;
    const char **words = need((MIGRATE_WORDS + keys->count) * sizeof *words);
    size_t *len = need((MIGRATE_WORDS + keys->count) * sizeof *len);
    struct endpoint at;
    char port[16];
    node_endpoint(r->sentinel, to, &at);
    snprintf(port, sizeof port, "%d", at.port);
    const char *const head[] = {"MIGRATE", at.ip, port, "", "0", MIGRATE_TIMEOUT_MS};
    unsigned n = sizeof head / sizeof *head;
    memcpy(words, head, sizeof head);
    if (node->password) {
        words[n++] = "AUTH2";
        words[n++] = node->user ? node->user : "default";
        words[n++] = node->password;
    }
    words[n++] = "KEYS";
    for (unsigned i = 0; i < n; i++)
        len[i] = strlen(words[i]);
    for (size_t i = 0; i < keys->count; i++) {
        words[n] = keys->child[i].text;
        len[n++] = keys->child[i].len;
    }
    peer_ask_words(r->server, take_migrated, r, n, words, len);
    free(words);
    free(len);
}

/* An owner that is still starting is tried again. A refusal that would only repeat, such as a
 * function's name that is taken, is in the log and must not keep the keys from clients. */
static void
send_libraries(struct restore *r)
{
    const char *error = libraries_copy_to(r->sentinel, r->owner, r->found_ms);
    r->awaits_libraries = error == NULL;
    if (!error)
        return;
    if (error[0] && strncmp(error, "ERR ", 4) != 0 && strncmp(error, "NOPERM ", 7) != 0) {
        skip_owner(r, error);
        return;
    }
    names_add(&r->supplied, r->owner);
    list_keys(r);
}

static void
take_keys(void *arg, const struct resp_value *v)
{
    struct restore *r = arg;
    const struct sentinel *s = r->sentinel;
    const struct stored_node *to = node_primary(s, r->owner);
    const struct slot_set *slots = stray_keys_slots(s);
    if (v->type != RESP_ARRAY) {
        skip_owner(r, v->type == RESP_ERROR ? v->text : "the server does not list them");
    } else if (v->count == 0 || !slots || !slot_set_has(slots, (unsigned)r->slot)) {
        next_slot(r);
    } else if (!to || node_is_down(s, to, false)) {
        skip_owner(r, "its primary is down");
    } else if (!names_have(r->supplied, r->owner)) {
        send_libraries(r);
    } else {
        r->is_last = v->count < r->batch;
        migrate_keys(r, to, v);
    }
}

static void
list_keys(struct restore *r)
{
    char slot[16], count[16];
    snprintf(slot, sizeof slot, "%d", r->slot);
    snprintf(count, sizeof count, "%u", r->batch);
    peer_ask(r->server, take_keys, r, "CLUSTER", "GETKEYSINSLOT", slot, count, NULL);
}

static void
lose_server(void *arg, const char *why)
{
    log_verbose("moving the restored keys was interrupted: %s", why);
    end_pass(arg);
}

void
restore_turn(struct restore *r)
{
    struct sentinel *s = r->sentinel;
    if (r->awaits_libraries)
        send_libraries(r);
    if (r->server || clock_ms() < r->next_ms || s->node->state != NODE_MEMBER ||
        !node_is_primary(s))
        return;
    if (access(KEPT_RESTORED_KEYS, F_OK) != 0) {
        end_pass(r);
        return;
    }
    if (!r->found_ms)
        r->found_ms = clock_ms();
    /* an earlier count may have seen half of the load */
    if (!stray_keys_are_counted(s, r->found_ms))
        return;
    r->slot = -1;
    r->failed[0] = '\0';
    r->server = node_connect(s, &s->node->server, s->settings.tls_server,
        &(struct peer_callbacks){.lost = lose_server, .arg = r});
    next_slot(r);
}

struct restore *
restore_open(struct sentinel *s)
{
    struct restore *r = need(sizeof *r);
    r->sentinel = s;
    return r;
}

void
restore_close(struct restore *r)
{
    end_pass(r);
    free(r);
}
