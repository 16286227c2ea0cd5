/* acl_sync.c - see acl_sync.h. */
#include "sentinel/node/acl_sync.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/base64.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log/log.h"
#include "lib/resp/user_list.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/node_primaries.h"

#define KEY "users"
#define TIMEOUT_MS 3000
#define AGAIN_MS 100
#define COMPARE_MS 1000
#define LOW_VERSIONS (UINT64_C(1) << 32) /* higher versions are times in microseconds */

/* ---- etcd ---- */

void
acl_sync_restart(struct sentinel *s)
{
    struct acl_sync *a = s->node->acl_sync;
    if (!a)
        return;
    buf_destroy(&a->list);
    a->version = 0;
    a->revision = 0;
    a->due_ms = 0;
}

void
acl_sync_take(struct sentinel *s, const struct store_item *item)
{
    struct acl_sync *a = s->node->acl_sync;
    if (!a || strcmp(item->key, KEY) != 0 || item->revision <= a->revision)
        return;
    const char *text = json_string_value(json_object_get(item->value, "text"));
    acl_sync_restart(s);
    a->revision = item->revision;
    if (!text || !base64_decode(text, strlen(text), &a->list) ||
        !user_list_check(user_text_of(&a->list), &a->version))
        a->version = 0; /* the nodes replace an empty or damaged list with theirs */
    a->is_new_to_server = true;
    s->hurries = true;
}

static void
acl_sync_answered(void *arg, const struct store_answer *answer)
{
    struct sentinel *s = arg;
    struct acl_sync *a = s->node->acl_sync;
    if (!a)
        return;
    a->is_busy = false;
    if (answer->result != STORE_DONE)
        a->failed_ms = clock_ms();
    if (answer->result == STORE_UNKNOWN)
        return;
    /* Somebody may have deleted the key, or have restored an older etcd. */
    if (answer->revision >= a->revision &&
        (answer->count == 0 || answer->items[0].revision < a->revision))
        acl_sync_restart(s);
    for (unsigned i = 0; i < answer->count; i++)
        acl_sync_take(s, &answer->items[i]);
    if (answer->result == STORE_DONE) {
        a->done = a->sent;
        peer_links_notify(s, 0); /* the others read etcd at once */
    }
    s->hurries = true;
}

bool
acl_sync_write(struct sentinel *s, const struct buf *list)
{
    struct acl_sync *a = s->node->acl_sync;
    struct buf text = {0};
    if (a->is_busy || !etcd_store(s) || clock_ms() - a->failed_ms < AGAIN_MS ||
        (list && buf_failed(list)))
        return false;
    struct store_txn *t = store_begin(etcd_store(s));
    store_if(t, KEY, a->revision);
    if (list && list->len > 0)
        base64_encode(&text, list->data, list->len);
    if (list) {
        const char *bytes = needed(buf_failed(&text) ? NULL : text.data ?: "");
        store_put(t, KEY, needed(json_pack("{s:s%}", "text", bytes, text.len)));
    }
    buf_destroy(&text);
    store_read(t, KEY, 0);
    a->is_busy = true;
    a->sent++;
    store_send(t, TIMEOUT_MS, acl_sync_answered, s);
    return true;
}

/* ---- this node's server ---- */

static bool
acl_sync_may_offer(const struct sentinel *s, uint64_t own)
{
    const struct acl_sync *a = s->node->acl_sync;
    const struct stored_map *r = &s->node->map;
    const bool comes_empty = s->node->is_new && !a->has_matched &&
        stored_map_count_slots(r, node_own_group(s)) == 0;
    /* the cluster's creator enters the map first; the next node may have slots */
    const bool others_may_serve = r->count < 2 || stored_map_has_slots(r);
    if (comes_empty && (others_may_serve || a->version > LOW_VERSIONS))
        return false;
    if (a->version == 0)
        return own != 0 || node_is_primary(s);
    return own > LOW_VERSIONS && own > a->version;
}

static void
acl_sync_warn_once(struct acl_sync *a, const char *why)
{
    if (!a->has_warned)
        log_warning("acl-replicate: this node's users may differ from the cluster's: %.200s", why);
    a->has_warned = true;
}

static void
acl_sync_offer(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct acl_sync *a = s->node->acl_sync;
    const struct user_text own = {v->text, v->len};
    struct buf list = {0};
    uint64_t version;
    if (v->type != RESP_BULK || own.len > USER_LIST_BYTES_MAX) {
        acl_sync_warn_once(a, v->type == RESP_ERROR ? v->text : "they take more than 1 MiB");
        return;
    }
    if (s->node->state != NODE_MEMBER || !user_list_check(own, &version) ||
        !acl_sync_may_offer(s, version))
        return;
    if (version == 0)
        version = 1 + crc64(0, own.bytes, own.len) % LOW_VERSIONS;
    user_list_apply(own, (struct user_text){"", 0}, version, &list);
    acl_sync_write(s, &list);
    buf_destroy(&list);
}

static void
acl_sync_send(struct sentinel *s, peer_answer *answer, bool is_forced)
{
    const struct buf *list = &s->node->acl_sync->list;
    const char *const words[] = {"KVSTASH", "USERS", "TAKE", list->data, "FORCE"};
    const size_t len[] = {7, 5, 4, list->len, 5};
    peer_ask_words(own_server_peer(s), answer, s, is_forced ? 5 : 4, words, len);
}

/* Notes the version of the server's list. Returns false if the reply has none. */
static bool
acl_sync_take_version(struct acl_sync *a, const struct resp_value *v)
{
    if (v->type == RESP_ERROR && strncmp(v->text, "OOM", 3) == 0)
        acl_sync_warn_once(a, v->text);
    if (v->type != RESP_ARRAY || v->count < 2)
        return false;
    a->server_version = (uint64_t)v->child[0].integer;
    if (a->version != 0 && a->server_version == a->version) {
        a->has_matched = true;
        a->has_warned = false;
    }
    return true;
}

static void
acl_sync_forced(void *arg, const struct resp_value *v)
{
    const struct sentinel *s = arg;
    acl_sync_take_version(s->node->acl_sync, v);
}

static void
acl_sync_compare(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct acl_sync *a = s->node->acl_sync;
    if (!acl_sync_take_version(a, v) || s->node->state != NODE_MEMBER || !own_server_peer(s))
        return;
    if (acl_sync_may_offer(s, a->server_version))
        peer_ask(own_server_peer(s), acl_sync_offer, s, "KVSTASH", "USERS", "LIST", NULL);
    else if (a->version != 0 && a->server_version != a->version && !a->is_new_to_server)
        acl_sync_send(s, acl_sync_forced, true);
}

static void
acl_sync_empty(struct sentinel *s, bool is_informed)
{
    struct acl_sync *a = s->node->acl_sync;
    if (a->has_emptied || !is_informed)
        return;
    const bool is_done = a->empties != 0 && a->done == a->empties;
    if (is_done)
        log_notice("acl-replicate is off: this node has emptied the list of users in etcd");
    a->has_emptied = is_done || (a->version == 0 && !a->is_busy);
    if (!a->has_emptied && acl_sync_write(s, &(struct buf){0}))
        a->empties = a->sent;
}

void
acl_sync_turn(struct sentinel *s)
{
    struct acl_sync *a = s->node->acl_sync;
    const bool is_informed = s->node->state == NODE_MEMBER && consensus_is_fresh(s);
    if (!s->node->replicates_users) {
        acl_sync_empty(s, is_informed);
        a->is_new_to_server = true;
        return;
    }
    a->has_emptied = false;
    a->empties = 0;
    if (!own_server_peer(s) || s->node->state != NODE_MEMBER) {
        a->is_new_to_server = true;
    } else if (a->is_new_to_server && a->version != 0) {
        a->is_new_to_server = false;
        a->due_ms = clock_ms() + COMPARE_MS;
        if (a->has_matched)
            acl_sync_send(s, acl_sync_compare, false);
        else /* the list is then sent with FORCE, so the server backs up its former one */
            peer_ask(own_server_peer(s), acl_sync_compare, s, "KVSTASH", "USERS", NULL);
    } else if (is_informed && clock_ms() >= a->due_ms) {
        a->due_ms = clock_ms() + COMPARE_MS;
        peer_ask(own_server_peer(s), acl_sync_compare, s, "KVSTASH", "USERS", NULL);
    }
}

void
acl_sync_open(struct sentinel *s)
{
    s->node->acl_sync = need(sizeof *s->node->acl_sync);
}

void
acl_sync_close(struct sentinel *s)
{
    acl_sync_restart(s);
    free(s->node->acl_sync);
    s->node->acl_sync = NULL;
}
