/* catalog.c - see catalog.h. */
#include "sentinel/node/catalog.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/resp/definitions.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/node_primaries.h"

#define RESTORED_FILE "kvstash.restored" /* master/start/restored.h */
#define TIMEOUT_MS 3000
#define AGAIN_MS 100
#define COMPARE_MS 1000

/* ---- etcd ---- */

void
catalog_take(struct sentinel *s, const struct store_item *item)
{
    struct catalog *c = s->node->catalog;
    if (!c || !catalog_log_take(&c->log, item))
        return;
    c->due_ms = 0;
    s->hurries = true;
}

void
catalog_restart(struct sentinel *s)
{
    struct catalog *c = s->node->catalog;
    if (!c)
        return;
    catalog_log_clear(&c->log);
    c->due_ms = 0;
}

static void
catalog_answered(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    struct catalog *c = s->node->catalog;
    if (!c)
        return;
    c->is_busy = false;
    if (a->result == STORE_UNKNOWN) {
        c->failed_ms = clock_ms();
        return;
    }
    if (catalog_log_is_deleted(&c->log, a))
        catalog_restart(s);
    for (unsigned i = 0; i < a->count; i++)
        catalog_take(s, &a->items[i]);
    if (c->log.revision != c->log.newest) { /* an incomplete copy would drop indexes */
        c->failed_ms = clock_ms() + COMPARE_MS;
        return;
    }
    c->answered = c->sent;
    s->hurries = true;
}

static void
catalog_written(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    catalog_answered(s, a);
    struct catalog *c = s->node->catalog;
    if (!c || a->result != STORE_DONE)
        return;
    c->written = c->sent;
    peer_links_notify(s, 0); /* the others read etcd at once */
}

/* Returns NULL if no transaction can begin now. */
static struct store_txn *
begin_transaction(struct sentinel *s)
{
    struct catalog *c = s->node->catalog;
    if (c->is_busy || !etcd_store(s) || clock_ms() - c->failed_ms < AGAIN_MS)
        return NULL;
    c->is_busy = true;
    c->sent++;
    return store_begin(etcd_store(s));
}

bool
catalog_is_read(struct sentinel *s, uint64_t number)
{
    if (s->node->catalog->answered >= number)
        return true;
    struct store_txn *t = begin_transaction(s);
    if (t) {
        catalog_log_read(&s->node->catalog->log, t);
        store_send(t, TIMEOUT_MS, catalog_answered, s);
    }
    return false;
}

bool
catalog_write(struct sentinel *s, const struct catalog_edit *edit)
{
    const struct catalog *c = s->node->catalog;
    struct store_txn *t = buf_failed(edit->text) ? NULL : begin_transaction(s);
    if (!t)
        return false;
    catalog_log_write(&c->log, t, edit);
    catalog_log_read(&c->log, t);
    store_send(t, TIMEOUT_MS, catalog_written, s);
    return true;
}

/* ---- this node's server ---- */

static void
log_change(const char *command, size_t len)
{
    struct resp_reader *reader = needed(resp_reader_create());
    struct resp_value *words = NULL;
    struct buf text = {0};
    buf_append(&text, command, len);
    if (resp_read(reader, &text, &words) == RESP_READ_VALUE)
        log_notice("following the cluster's search indexes: %s %.100s", words->child[0].text,
            words->child[1].text);
    resp_value_destroy(words);
    resp_reader_destroy(reader);
    buf_destroy(&text);
}

/* The length of the command at this offset; 0: there is none. */
static size_t
command_at(const struct buf *changes, size_t at)
{
    return at < changes->len && !buf_failed(changes)
        ? definitions_first(changes->data + at, changes->len - at)
        : 0;
}

static void
send_change(struct peer *server, const char *command, size_t len, peer_answer *answer, void *arg)
{
    const char *const words[] = {"KVSTASH", "DEFINE", command};
    peer_ask_words(
        server, answer, arg, 3, words, (size_t[]){strlen(words[0]), strlen(words[1]), len});
}

unsigned
catalog_send_changes(struct sentinel *s, struct peer *server, const struct buf *from,
    const struct buf *to, peer_answer *answer)
{
    struct buf changes = {.failed = buf_failed(to)};
    unsigned count = 0;
    definitions_changes(from, to, &changes);
    for (size_t at = 0, len; (len = command_at(&changes, at)) > 0; at += len, count++) {
        if (!s->node->catalog->refusal[0]) /* else they are repeated each second */
            log_change(changes.data + at, len);
        send_change(server, changes.data + at, len, answer, s);
    }
    buf_destroy(&changes);
    return count;
}

static void
disconnect_server(void *arg, const char *why)
{
    const struct sentinel *s = arg;
    struct catalog *c = s->node->catalog;
    (void)why;
    peer_close(c->server);
    c->server = NULL;
    c->step = CATALOG_IDLE;
}

static void
take_defined(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct catalog *c = s->node->catalog;
    if (v->type == RESP_ERROR && !c->refusal[0]) {
        snprintf(c->refusal, sizeof c->refusal, "%s", v->text);
        if (strncmp(v->text, "READONLY", 8) != 0) /* else it is about to become the primary */
            log_warning(
                "the server refuses a search index of the cluster: %s; trying again", c->refusal);
    }
    if (peer_pending(c->server) == 0)
        c->step = CATALOG_IDLE;
    s->hurries = true;
}

static bool
may_offer(const struct sentinel *s)
{
    const struct catalog *c = s->node->catalog;
    struct stat restored;
    return c->log.revision == 0 ||
        (!c->has_offered &&
            (s->node->is_new ||
                (stat(RESTORED_FILE, &restored) == 0 && restored.st_mtime >= c->log.time_s)));
}

/* Adds the server's indexes that the catalog lacks. Returns true if there are any. */
static bool
offer_names(struct sentinel *s, const struct buf *own)
{
    struct catalog *c = s->node->catalog;
    struct buf both = {0};
    if (c->log.text.len > 0)
        buf_append(&both, c->log.text.data, c->log.text.len);
    definitions_lacking(&c->log.text, own, &both);
    const bool offers = both.len > c->log.text.len || buf_failed(&both);
    if (both.len > CATALOG_BYTES_MAX && !c->refusal[0]) {
        snprintf(c->refusal, sizeof c->refusal, "a cluster's definitions are limited to 1 MiB");
        log_warning("cannot add this node's search indexes to the cluster: %s", c->refusal);
    } else if (offers && both.len <= CATALOG_BYTES_MAX) {
        catalog_write(s, &(struct catalog_edit){.text = &both, .task = s->id});
    }
    buf_destroy(&both);
    return offers;
}

static void
take_definitions(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct catalog *c = s->node->catalog;
    const struct buf own = {.data = v->text, .len = v->len};
    c->step = CATALOG_IDLE;
    if (v->type != RESP_BULK || s->node->state != NODE_MEMBER || !node_is_primary(s) ||
        (may_offer(s) && offer_names(s, &own)))
        return;
    c->has_offered = true;
    if (catalog_send_changes(s, c->server, &own, &c->log.text, take_defined) > 0)
        c->step = CATALOG_ASKS_SERVER;
}

static void
take_digest(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct catalog *c = s->node->catalog;
    c->step = CATALOG_IDLE;
    if (v->type != RESP_ARRAY || v->count < 2) /* it is loading */
        return;
    const bool matches = (uint64_t)v->child[0].integer == c->log.digest;
    c->has_matched |= matches;
    if (!node_is_primary(s))
        return;
    if (!matches) {
        c->step = CATALOG_ASKS_ETCD;
        c->awaited = c->sent + 1;
        s->hurries = true;
        return;
    }
    c->has_offered = true;
    c->refusal[0] = '\0';
    if (c->log.text.len == 0) { /* a cluster without indexes does not poll */
        c->due_ms = INT64_MAX;
        disconnect_server(s, NULL);
    }
}

static bool
server_lacks_catalog(const struct sentinel *s)
{
    const struct node *n = s->node;
    if (n->state == NODE_ALONE) /* is it about to join? */
        return n->listed->list.count > 1 && !stored_map_has_slots(&n->map);
    return !n->catalog->has_matched;
}

static void
update_lacks_catalog(struct sentinel *s)
{
    struct node *n = s->node;
    n->catalog->has_matched |= consensus_is_fresh(s) && n->catalog->log.text.len == 0;
    if (n->lacks_catalog == server_lacks_catalog(s))
        return;
    n->lacks_catalog = !n->lacks_catalog;
    own_server_update_map(s);
}

void
catalog_turn(struct sentinel *s)
{
    struct catalog *c = s->node->catalog;
    const bool is_member = s->node->state == NODE_MEMBER,
               is_replica = is_member && !node_is_primary(s);
    update_lacks_catalog(s);
    /* A replica's definitions are its primary's, and may be behind when it takes over. */
    c->has_offered |= is_replica && s->node->is_new && strcmp(node_own_group(s), s->id) != 0;
    if (!is_member || (is_replica && c->has_matched)) {
        c->due_ms = 0;
        disconnect_server(s, NULL);
    } else if (c->step == CATALOG_ASKS_ETCD && catalog_is_read(s, c->awaited)) {
        c->step = CATALOG_ASKS_SERVER;
        peer_ask(c->server, take_definitions, s, "KVSTASH", "CATALOG", "TEXT", NULL);
    } else if (c->step == CATALOG_IDLE && clock_ms() >= c->due_ms) {
        if (!c->server)
            c->server = node_connect(s, &s->node->server, s->settings.tls_server,
                &(struct peer_callbacks){.lost = disconnect_server, .arg = s});
        c->step = CATALOG_ASKS_SERVER;
        c->due_ms = clock_ms() + (c->has_matched || c->refusal[0] ? COMPARE_MS : AGAIN_MS);
        peer_ask(c->server, take_digest, s, "KVSTASH", "CATALOG", NULL);
    }
}

void
catalog_open(struct sentinel *s)
{
    s->node->catalog = need(sizeof *s->node->catalog);
}

void
catalog_close(struct sentinel *s)
{
    disconnect_server(s, NULL);
    catalog_log_clear(&s->node->catalog->log);
    free(s->node->catalog);
    s->node->catalog = NULL;
}
