/* group_id.c - see group_id.h. */
#include "lib/topology/group_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/topology/rule.h"

#define DIGITS 16u

static bool
names_nobody(const struct group_id *g)
{
    return !g->list[0] && !g->desired[0];
}

static bool
shares_members(const struct group_id *g, const char *text)
{
    return member_list_is_related(g->list, text) || member_list_is_related(g->desired, text);
}

bool
group_id_matches(const struct group_id *own, const struct group_id *peer)
{
    if (!RULE(GROUP_ID))
        return true;
    if (own->id != 0 && peer->id != 0)
        return own->id == peer->id;
    return names_nobody(own) || names_nobody(peer) || shares_members(own, peer->list) ||
        shares_members(own, peer->desired);
}

uint64_t
group_id_choose(uint64_t known, bool all_reported, uint64_t random)
{
    return known == 0 && all_reported ? random | 1 : known;
}

const char *
group_id_write(const struct group_id *g, char text[GROUP_ID_TEXT])
{
    snprintf(text, GROUP_ID_TEXT, "%016" PRIx64 "|%s|%s", g->id, g->list, g->desired);
    return text;
}

bool
group_id_read(struct group_id *g, const char *text, size_t len, char room[GROUP_ID_TEXT])
{
    if (len >= GROUP_ID_TEXT)
        return false;
    memcpy(room, text, len);
    room[len] = '\0';
    if (strspn(room, "0123456789abcdef") != DIGITS || room[DIGITS] != '|')
        return false;
    char *list = room + DIGITS + 1, *bar = strchr(list, '|');
    if (!bar)
        return false;
    *bar = '\0';
    *g = (struct group_id){strtoull(room, NULL, 16), list, bar + 1};
    return true;
}
