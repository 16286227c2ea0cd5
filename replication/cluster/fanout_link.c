/* fanout_link.c - see fanout_link.h. */
#include "replication/cluster/fanout_link.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/xassert.h"
#include "lib/resp/resp_write.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "runtime/server/remote.h"

#define LINKS_A_NODE 8u
#define LINE_BYTES 1024u
#define KEPT_BYTES 65536u
#define TRUSTED_MS 10 /* a link that has been idle for longer is checked before its use */

struct fanout_link {
    struct fanout_link *next;
    struct remote remote;
    char ip[CLUSTER_IP_MAX];
    unsigned port;
    uint64_t generation; /* of the parameters when it was opened */
    bool is_taken, awaits_login, awaits_reply;
    int open_error;
    int64_t part_bytes; /* of the reply that is arriving; -1: its first line has not come */
    int64_t used_ms;
};

static struct fanout_link *links;

unsigned
fanout_link_port(const struct engine *e, const struct cluster_node_sh *node)
{
    return config_yes(e, PARAM_TLS_REPLICATION) ? node->tls_port : node->port;
}

static void
close_link(struct fanout_link *link)
{
    struct fanout_link **at = &links;
    while (*at != link)
        at = &(*at)->next;
    *at = link->next;
    remote_close(&link->remote);
    free(link);
}

static void
write_login(struct engine *e, struct fanout_link *link)
{
    char user[PARAM_TEXT_MAX], password[PARAM_TEXT_MAX];
    struct resp_out out = {.buf = &link->remote.out, .version = 2};
    config_read_login(e, user, password);
    if (!password[0])
        return;
    link->awaits_login = true;
    resp_out_array(&out, user[0] ? 3 : 2);
    resp_out_bulk_str(&out, "AUTH");
    if (user[0])
        resp_out_bulk_str(&out, user);
    resp_out_bulk_str(&out, password);
    explicit_bzero(password, sizeof password);
}

static struct fanout_link *
open_link(struct engine *e, const struct cluster_node_sh *node, uint64_t generation)
{
    struct fanout_link *link = calloc(1, sizeof *link);
    char port[12];
    if (!link)
        return NULL;
    link->next = links;
    links = link;
    link->port = fanout_link_port(e, node);
    link->generation = generation;
    memcpy(link->ip, node->ip, sizeof link->ip);
    snprintf(port, sizeof port, "%u", link->port);
    remote_init(&link->remote);
    if (config_yes(e, PARAM_TLS_REPLICATION))
        remote_secure(&link->remote, e->tls, link->ip);
    write_login(e, link);
    if (!remote_open(&link->remote, link->ip, port))
        link->open_error = errno;
    return link;
}

static bool
is_usable(struct fanout_link *link, uint64_t generation)
{
    bool moved;
    return link->generation == generation &&
        (clock_ms() - link->used_ms < TRUSTED_MS || (remote_move(&link->remote, &moved) && !moved));
}

struct fanout_link *
fanout_link_take(struct engine *e, const struct cluster_node_sh *node)
{
    const uint64_t generation = atomic_load(&e->control->config.generation);
    const unsigned port = fanout_link_port(e, node);
    struct fanout_link *found = NULL;
    unsigned taken = 0;
    for (struct fanout_link *link = links, *next; link && !found; link = next) {
        next = link->next;
        if (link->port != port || strcmp(link->ip, node->ip) != 0)
            continue;
        if (link->is_taken)
            taken++;
        else if (is_usable(link, generation))
            found = link;
        else
            close_link(link);
    }
    if (!found && taken < LINKS_A_NODE)
        found = open_link(e, node, generation);
    if (found) {
        found->is_taken = found->awaits_reply = true;
        found->part_bytes = -1;
    }
    return found;
}

struct buf *
fanout_link_output(struct fanout_link *link)
{
    return &link->remote.out;
}

static enum fanout_reply
with_text(enum fanout_reply kind, struct buf *reply, const char *text)
{
    buf_append(reply, text, strlen(text) + 1);
    return kind;
}

/* Reads lines up to the length of a part. */
static enum fanout_reply
read_head(struct fanout_link *link, size_t *budget, struct buf *reply)
{
    static const char garbled[] = "its reply is not valid";
    char line[LINE_BYTES];
    int64_t bytes;
    while (remote_line(&link->remote, line, sizeof line)) {
        if (link->awaits_login) {
            /* If the login failed and the node needs one, it refuses the request too. */
            link->awaits_login = false;
            continue;
        }
        if (line[0] == '-') {
            link->awaits_reply = strncmp(line, "-NO", 3) == 0; /* NOAUTH, NOPERM: log in again */
            return with_text(FANOUT_REPLY_ERROR, reply, line + 1);
        }
        if (line[0] != '$' || !decimal_read(line + 1, strlen(line + 1), &bytes) || bytes < 0)
            return with_text(FANOUT_REPLY_LOST, reply, garbled);
        if ((uint64_t)bytes > *budget)
            return with_text(FANOUT_REPLY_ERROR, reply,
                "ERR the rows from all shards are limited to 512 MiB: ask for fewer");
        *budget -= (size_t)bytes;
        link->part_bytes = bytes;
        return FANOUT_REPLY_NONE;
    }
    return buf_pending(&link->remote.in) < LINE_BYTES
        ? FANOUT_REPLY_NONE
        : with_text(FANOUT_REPLY_LOST, reply, garbled);
}

enum fanout_reply
fanout_link_poll(struct fanout_link *link, size_t *budget, struct buf *reply)
{
    struct remote *r = &link->remote;
    bool moved;
    xassert(link->is_taken && link->awaits_reply && reply->len == 0);
    if (link->open_error || buf_failed(&r->out))
        return with_text(FANOUT_REPLY_LOST, reply, strerror(link->open_error ?: ENOMEM));
    const int error = remote_move(r, &moved) ? 0 : errno ?: ECONNRESET;
    const enum fanout_reply head = link->part_bytes < 0 ? read_head(link, budget, reply)
                                                        : FANOUT_REPLY_NONE;
    if (head != FANOUT_REPLY_NONE)
        return head;
    if (link->part_bytes >= 0 && buf_pending(&r->in) >= (size_t)link->part_bytes + 2) {
        link->awaits_reply = buf_pending(&r->in) > (size_t)link->part_bytes + 2;
        buf_destroy(reply);
        *reply = r->in;
        reply->len = reply->off + (size_t)link->part_bytes;
        buf_init(&r->in);
        return FANOUT_REPLY_PART;
    }
    if (error)
        return with_text(FANOUT_REPLY_LOST, reply, remote_tls_fault(r) ?: strerror(error));
    remote_watch(r);
    return FANOUT_REPLY_NONE;
}

void
fanout_link_release(struct fanout_link *link)
{
    if (link->awaits_reply || buf_pending(&link->remote.in) || buf_pending(&link->remote.out)) {
        close_link(link);
        return;
    }
    link->is_taken = false;
    link->used_ms = clock_ms();
    buf_clear(&link->remote.out, KEPT_BYTES);
}

void
fanout_link_close_idle(int64_t idle_ms)
{
    for (struct fanout_link *link = links, *next; link; link = next) {
        next = link->next;
        if (!link->is_taken && clock_ms() - link->used_ms >= idle_ms)
            close_link(link);
    }
}
