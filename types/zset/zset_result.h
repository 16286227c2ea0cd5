/* zset_result.h - members gathered in private memory before they become a sorted set or a reply: what the
 * stores, unions and intersections of sorted sets, and searches by place, have found.
 *
 * Sources may be the target, too, so all of them are read first.
 *
 * Locks: those of the keys. Fails: want of private memory is sticky and refuses the command at its end.
 */
#ifndef KVSTASH_COMMAND_ZSET_RESULT_H
#define KVSTASH_COMMAND_ZSET_RESULT_H

#include "lib/base/buf.h"
#include "runtime/call/cmd.h"

struct zset_member {
    double score;
    uint64_t position; /* of the name in any index of members */
    size_t at;         /* the name's bytes in `names` */
    size_t len;
};

struct zset_result {
    struct cmd *c;
    struct buf names, members; /* of struct zset_member */
    size_t count, longest;
    uint32_t *index; /* places of members + 1 by position; NULL: not asked for yet */
    size_t places;
    bool logs_members; /* the log gets DEL and ZADD: older replicas lack the command's options */
};

void zset_result_init(struct zset_result *r, struct cmd *c);
void zset_result_free(struct zset_result *r);

static inline struct zset_member *
zset_result_at(const struct zset_result *r, size_t i)
{
    return (struct zset_member *)(void *)buf_head(&r->members) + i;
}
static inline const char *
zset_result_name(const struct zset_result *r, const struct zset_member *m)
{
    return m->len ? buf_head(&r->names) + m->at : "";
}

/* So many members may come: room for them at once, instead of copies while it grows. */
void zset_result_expect(struct zset_result *r, uint64_t members);
/* The name's bytes in one piece, good until something is added. NULL: no private memory. */
const char *zset_result_whole(struct zset_result *r, const struct string_view *name);
/* Adds a member that is not there yet. */
void zset_result_add(struct zset_result *r, const struct string_view *name, double score);
/* The member of this name, which is added with the score if it is not there; *created tells. NULL: no
 * private memory. */
struct zset_member *zset_result_get(
    struct zset_result *r, const struct string_view *name, double score, bool *created);
/* Is there a member of this name that zset_result_get has added? */
bool zset_result_has(const struct zset_result *r, const char *bytes, size_t len);
/* They are stored in this order, one by one, as ZADD does it: a listpack has no -0, so until the target
 * is a skiplist in Redis -0 becomes 0. counted: Redis knows how many there are before it begins, and
 * makes a skiplist at once if they are many. */
void zset_result_settle_zeros(struct zset_result *r, bool counted);
/* Puts the members in order of score and name; what zset_result_get has found is void then. */
void zset_result_sort(struct zset_result *r);

/* Replies with the members in their order: a flat list, or pairs in RESP3. */
void zset_result_reply(struct cmd *c, struct zset_result *r, bool with_scores);
/* Makes the members the value of key number k, in the place of whatever it has; none at all
 * delete it. Replies how many there are. `event`: what keyspace events call it. */
void zset_result_store(struct cmd *c, unsigned k, struct zset_result *r, const char *event);

#endif
