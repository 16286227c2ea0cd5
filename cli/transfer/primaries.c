/* primaries.c - see primaries.h. */
#include "cli/transfer/primaries.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/kept.h"

#define NOBODY UINT16_MAX

static unsigned
find_or_add(struct primaries *p, const char *host, int64_t port)
{
    for (unsigned i = 0; i < p->count; i++)
        if (p->all[i].port == port && strcmp(p->all[i].host, host) == 0)
            return i;
    snprintf(p->all[p->count].host, LINK_HOST_MAX, "%s", host);
    p->all[p->count].port = port;
    return p->count++;
}

/* [first, last, [host, port, ...], replicas ...]. Without a host it is the one that was asked. */
static bool
take_range(struct primaries *p, const struct resp_value *range)
{
    if (range->type != RESP_ARRAY || range->count < 3)
        return false;
    const struct resp_value *first = &range->child[0], *last = first + 1, *node = first + 2;
    if (first->type != RESP_INT || last->type != RESP_INT || first->integer < 0 ||
        first->integer > last->integer || last->integer >= SLOT_SET_SLOTS ||
        node->type != RESP_ARRAY || node->count < 2 || node->child[1].type != RESP_INT)
        return false;
    const char *host = node->child[0].type == RESP_BULK ? node->child[0].text : "";
    host = host[0] ? host : p->asked.path ? "127.0.0.1" : p->asked.host;
    unsigned primary = find_or_add(p, host, node->child[1].integer);
    for (int64_t slot = first->integer; slot <= last->integer; slot++)
        p->of_slot[slot] = (uint16_t)primary;
    return true;
}

/* Returns NULL, or what is wrong. */
static const char *
take_ranges(struct primaries *p, const struct resp_value *reply)
{
    memset(p->of_slot, 0xff, sizeof p->of_slot);
    for (size_t i = 0; i < reply->count; i++)
        if (!take_range(p, &reply->child[i]))
            return "the reply is not a list of slots";
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++)
        if (p->of_slot[slot] == NOBODY)
            return "some slots have no primary; `redis-cli --cluster check` lists them";
    return NULL;
}

static struct primaries *
take_reply(const struct link_address *address, const struct resp_value *reply, char *error)
{
    struct primaries *p = NULL;
    const char *wrong = "out of memory";
    if (reply->type != RESP_ARRAY || reply->count > SLOT_SET_SLOTS) {
        wrong = reply->type == RESP_ERROR ? reply->text : "the reply is not a list of slots";
    } else if ((p = calloc(1, sizeof *p + reply->count * sizeof *p->all))) {
        p->asked = *address;
        wrong = take_ranges(p, reply);
    }
    if (!wrong)
        return p;
    snprintf(error, LINK_ERROR_MAX, "--cluster: CLUSTER SLOTS: %.300s", wrong);
    free(p);
    return NULL;
}

struct primaries *
primaries_ask(const struct link_address *address, char *error)
{
    const struct resp_arg words[] = {{.data = "CLUSTER", .len = 7}, {.data = "SLOTS", .len = 5}};
    struct link link;
    struct resp_value *reply = link_open(&link, address) ? link_command(&link, 2, words) : NULL;
    struct primaries *p = reply ? take_reply(address, reply, error) : NULL;
    if (!reply)
        snprintf(error, LINK_ERROR_MAX, "%s", link.error);
    resp_value_destroy(reply);
    link_close(&link);
    return p;
}

struct link_address
primaries_address(const struct primaries *p, unsigned primary)
{
    struct link_address address = p->asked;
    address.host = p->all[primary].host;
    address.port = p->all[primary].port;
    address.path = NULL;
    address.database = 0;
    return address;
}

static bool
has_strays(struct link_address address, char *what)
{
    static const char field[] = "\ncluster_stray_keys:";
    const struct resp_arg words[] = {{.data = "CLUSTER", .len = 7}, {.data = "INFO", .len = 4}};
    struct link link;
    struct resp_value *info = link_open(&link, &address) ? link_command(&link, 2, words) : NULL;
    const char *at = info && info->type == RESP_BULK ? strstr(info->text, field) : NULL;
    unsigned long keys = at ? strtoul(at + strlen(field), NULL, 10) : 0;
    if (keys > 0)
        snprintf(what, LINK_ERROR_MAX,
            "%lu keys on %s:%ld, whose slots other nodes serve; to move them there, create the "
            "file " KEPT_RESTORED_KEYS " in its dir",
            keys, address.host, (long)address.port);
    resp_value_destroy(info);
    link_close(&link);
    return keys > 0;
}

bool
primaries_has_strays(const struct primaries *p, unsigned primary, char *what)
{
    return has_strays(primaries_address(p, primary), what);
}

/* A line of CLUSTER NODES: "id host:port@bus flags primary ping pong epoch link slots...". */
static bool
is_slotless_with_strays(const struct primaries *p, const char *line, char *what)
{
    struct link_address address = primaries_address(p, 0);
    char node[256], host[LINK_HOST_MAX], flags[128], slots[2];
    if (sscanf(line, "%*s %255[^@]%*s %127s %*s %*s %*s %*s %*s %1[0-9]", node, flags, slots) != 2)
        return false;
    if (!link_address_read(&address, node, host) || !strstr(flags, "master") ||
        strstr(line, " disconnected"))
        return false;
    return has_strays(address, what);
}

bool
primaries_slotless_has_strays(const struct primaries *p, char *what)
{
    const struct resp_arg words[] = {{.data = "CLUSTER", .len = 7}, {.data = "NODES", .len = 5}};
    struct link link;
    struct resp_value *nodes = link_open(&link, &p->asked) ? link_command(&link, 2, words) : NULL;
    char *rest = nodes && nodes->type == RESP_BULK ? nodes->text : NULL;
    bool found = false;
    while (rest && !found)
        found = is_slotless_with_strays(p, strsep(&rest, "\n"), what);
    resp_value_destroy(nodes);
    link_close(&link);
    return found;
}

bool
primaries_are_same(const struct primaries *a, const struct primaries *b)
{
    return a->count == b->count && memcmp(a->of_slot, b->of_slot, sizeof a->of_slot) == 0 &&
        memcmp(a->all, b->all, a->count * sizeof *a->all) == 0;
}
