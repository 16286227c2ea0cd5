/* identity.c - see identity.h. */
#include "sentinel/groups/identity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/topology/group_id.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"

/* A sentinel with a file of its own may know the servers by other names than their list has. So it
 * prefers matching names only for this long after its start. */
#define PREFER_NAMES_MS 2000

bool
identity_is_known(const struct group *g)
{
    const struct sentinel *s = g->sentinel;
    bool prefers = s->settings.announce_names && g->followers &&
        clock_ms() - s->started_ms < PREFER_NAMES_MS;
    return !s->node && (g->voters[0] || s->settings.is_member || prefers);
}

static void
append_address(char text[MEMBER_LIST_TEXT], const char *address)
{
    size_t n = strlen(text);
    snprintf(text + n, MEMBER_LIST_TEXT - n, "%s%s", n ? " " : "", address);
}

/* The ID binds while a server that has it answers. After that the group may have a new one. */
static bool
identity_matches(const struct group *g, const struct group_id *peer)
{
    char known[MEMBER_LIST_TEXT] = "", address[ENDPOINT_TEXT];
    bool binds = peer->id == g->id;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        endpoint_text(&m->at, true, address);
        append_address(known, address);
        binds |= member_takes_orders(m) && !m->down && m->group_id == g->id;
    }
    return !identity_is_known(g) ||
        group_id_matches(&(struct group_id){binds ? g->id : 0, g->voters, known}, peer);
}

/* With `group`, every listed server starts with quorum-members. So a new process without them at a
 * listed address is a stranger, whose data an order to replicate would replace. */
static bool
admits_plain_server(const struct member *m, const char *info)
{
    char address[ENDPOINT_TEXT], run_id[SENTINEL_ID + 1];
    endpoint_text(&m->at, true, address);
    lines_copy(info, "run_id", run_id, sizeof run_id);
    return !m->group->sentinel->settings.is_member || strcmp(run_id, m->run_id) == 0 ||
        !member_list_common(address, m->group->voters);
}

bool
identity_admits(struct member *m, const char *info)
{
    struct group *g = m->group;
    char id[24], list[MEMBER_LIST_TEXT], wish[MEMBER_LIST_TEXT];
    lines_copy(info, "quorum_group_id", id, sizeof id);
    lines_copy(info, "quorum_list", list, sizeof list);
    lines_copy(info, "quorum_configured", wish, sizeof wish);
    const struct group_id peer = {strtoull(id, NULL, 16), list, wish};
    m->group_id = 0;
    if (!list[0])
        return admits_plain_server(m, info);
    if (!identity_matches(g, &peer))
        return false;
    m->group_id = peer.id;
    if (peer.id != 0 || g->id == 0) {
        g->id = peer.id;
        snprintf(g->voters, sizeof g->voters, "%s", list);
    }
    return true;
}

bool
identity_admits_greeting(const struct group *g, char *const words[], int n)
{
    char list[MEMBER_LIST_TEXT] = "";
    struct group_id peer = {0, list, ""};
    for (int i = 0; i < n; i++) {
        if (strncmp(words[i], "id=", strlen("id=")) == 0)
            peer.id = strtoull(words[i] + strlen("id="), NULL, 16);
        else if (strchr(words[i], ':'))
            append_address(list, words[i]);
    }
    bool by_hand = peer.id == 0 && !strchr(words[0], '/');
    return by_hand || identity_matches(g, &peer);
}
