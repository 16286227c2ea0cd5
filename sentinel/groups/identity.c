/* identity.c - see identity.h. */
#include "sentinel/groups/identity.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/topology/group_id.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"

/* A sentinel with a file of its own may know the servers by other names than their list has. So it
 * prefers matching names only for this long after its start. */
#define PREFER_NAMES_MS 2000

bool
identity_is_known(const struct group *g)
{
    const struct sentinel *s = g->sentinel;
    bool prefers = s->settings.announce_names && g->replicas &&
        clock_ms() - s->started_ms < PREFER_NAMES_MS;
    return !s->node && (g->voters[0] || s->settings.is_member || prefers);
}

static void
append_address(char text[MEMBER_LIST_TEXT], const char *address)
{
    size_t n = strlen(text);
    snprintf(text + n, MEMBER_LIST_TEXT - n, "%s%s", n ? " " : "", address);
}

static const char *
known_addresses(const struct group *g, char text[MEMBER_LIST_TEXT])
{
    char address[ENDPOINT_TEXT];
    text[0] = '\0';
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        endpoint_text(&m->at, true, address);
        append_address(text, address);
    }
    return text;
}

static bool
confirms_id(const struct member *m)
{
    return member_is_verified(m) && !m->down && m->group_id == m->group->id;
}

/* The ID binds while a server that has it answers. After that the group may have a new one. */
static bool
identity_matches(const struct group *g, const struct group_id *peer)
{
    char known[MEMBER_LIST_TEXT];
    bool binds = peer->id == g->id;
    for (const struct member *m = NULL; (m = member_next(g, m));)
        binds |= confirms_id(m);
    known_addresses(g, known);
    return !identity_is_known(g) ||
        group_id_matches(&(struct group_id){binds ? g->id : 0, g->voters, known}, peer);
}

/* With `group`, every listed server starts with quorum-members. So a new process without them at a
 * listed address is a foreign server, and REPLICAOF would destroy its data. */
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
    char id[24], list[MEMBER_LIST_TEXT], desired[MEMBER_LIST_TEXT];
    lines_copy(info, "quorum_group_id", id, sizeof id);
    lines_copy(info, "quorum_list", list, sizeof list);
    lines_copy(info, "quorum_configured", desired, sizeof desired);
    const struct group_id peer = {strtoull(id, NULL, 16), list, desired};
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

/* ---- descriptions ---------------------------------------------------------------------------- */

static const char *
describe_group(const struct group *g, char text[GROUP_ID_TEXT])
{
    char known[MEMBER_LIST_TEXT];
    group_id_write(&(struct group_id){g->id, g->voters, known_addresses(g, known)}, text);
    for (char *c = text; *c; c++) /* servers may send any bytes, and JSON takes only UTF-8 */
        if ((unsigned char)*c > '~')
            *c = '?';
    return text;
}

static bool
read_description(struct group_id *id, const char *text, char room[GROUP_ID_TEXT])
{
    return text && group_id_read(id, text, strlen(text), room);
}

void
identity_adopt(struct group *g, const char *description)
{
    char room[GROUP_ID_TEXT], known[MEMBER_LIST_TEXT];
    struct group_id told;
    if (g->voters[0] || g->is_reset || g->overrides == OVERRIDE_COMMAND ||
        !read_description(&told, description, room) || told.id == 0)
        return;
    if (!member_list_common(known_addresses(g, known), told.desired))
        return; /* the file was edited to monitor other servers */
    g->id = told.id;
    snprintf(g->voters, sizeof g->voters, "%s", told.list);
}

char *
identity_of_groups(const struct sentinel *s)
{
    char room[GROUP_ID_TEXT];
    json_t *all = needed(json_object());
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->id != 0)
            json_object_set_new(all, g->name, needed(json_string(describe_group(g, room))));
    char *text = needed(json_dumps(all, JSON_COMPACT));
    json_decref(all);
    return text;
}

void
identity_recall(struct sentinel *s, const char *groups)
{
    json_t *all = json_loads(groups, 0, NULL);
    for (struct group *g = s->groups; g; g = g->next)
        identity_adopt(g, json_string_value(json_object_get(all, g->name)));
    json_decref(all);
}

bool
identity_admits_sentinel(const struct sentinel *s, const char *groups)
{
    char room[GROUP_ID_TEXT];
    struct group_id peer;
    json_t *all = json_loads(groups, 0, NULL);
    bool admits = true;
    for (const struct group *g = s->groups; g && admits; g = g->next)
        if (read_description(&peer, json_string_value(json_object_get(all, g->name)), room))
            admits = identity_matches(g, &peer);
    json_decref(all);
    return admits;
}

bool
identity_is_unrecorded(const struct group *g)
{
    char room[GROUP_ID_TEXT];
    struct group_id recorded;
    return g->id != 0 && confirms_id(g->primary) &&
        (!read_description(&recorded, g->record.group, room) || recorded.id != g->id);
}

const char *
identity_for_record(const struct group *g, char room[GROUP_ID_TEXT])
{
    bool is_first = !g->record.group[0] && (g->voters[0] || g->sentinel->settings.is_member);
    bool is_confirmed = g->id != 0 && confirms_id(group_current_primary(g));
    return is_first || is_confirmed ? describe_group(g, room) : g->record.group;
}

bool
identity_admits_record(const struct group *g, const char *description)
{
    char room[GROUP_ID_TEXT];
    struct group_id recorded;
    if (g->overrides == OVERRIDE_COMMAND || !read_description(&recorded, description, room))
        return true;
    if (recorded.id != g->id)
        recorded.id = 0; /* the addresses decide */
    return identity_matches(g, &recorded);
}
