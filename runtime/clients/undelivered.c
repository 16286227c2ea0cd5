/* undelivered.c - builds and runs the commands that undo a pop (see undelivered.h).
 *
 * The reply has all that is needed: [key, element] or [key, [element, ...]] for a list, [key,
 * member, score] or [key, [[member, score], ...]] for a sorted set. The command is built at once,
 * and its arguments point into the parsed reply.
 */
#include "runtime/clients/undelivered.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log/log.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_ahead.h"
#include "lib/resp/resp_read.h"

#define WORDS_IN_FRONT 3u /* before the elements: the command, the key, and NX */

struct undelivered {
    struct undelivered *next; /* taken before */
    struct resp_value *reply;
    uint64_t place;
    unsigned db;
    int argc;
    struct resp_arg argv[];
};

static void
add_word(struct undelivered *u, const char *bytes, size_t len)
{
    u->argv[u->argc++] = (struct resp_arg){.data = bytes, .len = len};
}

static void
add_member(struct undelivered *u, const struct resp_value *member, const struct resp_value *score)
{
    add_word(u, score->text, score->len);
    add_word(u, member->text, member->len);
}

/* Builds the command that puts the data back. */
static void
build_undo_command(struct undelivered *u, enum cmd_popped popped)
{
    const struct resp_value *key = &u->reply->child[0], *what = &u->reply->child[1];
    const char *name = popped == CMD_POPPED_MEMBERS ? "ZADD"
        : popped == CMD_POPPED_LEFT                 ? "LPUSH"
                                                    : "RPUSH";
    add_word(u, name, strlen(name));
    add_word(u, key->text, key->len);
    if (popped == CMD_POPPED_MEMBERS)
        add_word(u, "NX", 2);
    if (popped == CMD_POPPED_MEMBERS && what->type != RESP_ARRAY)
        add_member(u, what, what + 1);
    else if (what->type != RESP_ARRAY)
        add_word(u, what->text, what->len);
    for (size_t i = what->count; i > 0;
         i--) /* the last one first: it was the farthest from the end */
        if (popped == CMD_POPPED_MEMBERS)
            add_member(u, &what->child[i - 1].child[0], &what->child[i - 1].child[1]);
        else
            add_word(u, what->child[i - 1].text, what->child[i - 1].len);
}

/* NULL: no private memory. */
static struct resp_value *
read_reply(const char *reply, size_t len)
{
    struct resp_reader *reader = resp_reader_create();
    struct resp_value *value = NULL;
    struct buf b;
    buf_init(&b);
    buf_append(&b, reply, len);
    if (reader && !buf_failed(&b))
        resp_read(reader, &b, &value);
    buf_destroy(&b);
    resp_reader_destroy(reader);
    return value;
}

void
undelivered_keep(struct engine *e, enum cmd_popped popped, unsigned db, uint64_t place,
    const char *reply, size_t len)
{
    if (popped == CMD_POPPED_NOTHING || popped == CMD_POPPED_IS_BACK || len == 0 || reply[0] == '-')
        return;
    struct resp_value *value = read_reply(reply, len);
    struct undelivered *u = NULL;
    if (value)
        u = calloc(
            1, sizeof *u + (WORDS_IN_FRONT + 2 * (value->child[1].count + 1)) * sizeof u->argv[0]);
    if (!u) {
        resp_value_destroy(value);
        log_warning("elements popped for a client that disconnected are lost: out of memory while "
                    "restoring them");
        return;
    }
    *u = (struct undelivered){
        .next = e->exec.undelivered, .reply = value, .place = place, .db = db};
    build_undo_command(u, popped);
    e->exec.undelivered = u;
}

/* False: try again later. */
static bool
put_back(struct engine *e, const struct undelivered *u, struct buf *reply)
{
    static struct long_ticket *ticket; /* from one try to the next (long/long_queue.h) */
    struct session nobody = {
        .resp = 2, .db = u->db, .flags = SESSION_AUTHENTICATED, .ticket = ticket};
    struct resp_out out = {.buf = reply, .version = 2};
    struct cmd c;
    bool done = exec_replay_open(&c, e, &nobody, u->argc, u->argv, &out) == EXEC_REPLAY_READY;
    e->tx.urgent = true; /* the data had this memory a moment ago */
    done = done && exec_replay(&c) == EXEC_DONE && buf_pending(reply) > 0;
    ticket = nobody.ticket;
    if (done && buf_head(reply)[0] == '-') {
        done = strncmp(buf_head(reply), "-OOM", 4) != 0;
        if (done)
            log_warning("elements popped for a client that disconnected could not be restored and "
                        "are lost: %.*s",
                (int)strcspn(buf_head(reply) + 1, "\r"), buf_head(reply) + 1);
    }
    return done;
}

uint64_t
undelivered_next(const struct engine *e)
{
    return e->exec.undelivered ? e->exec.undelivered->place : 0;
}

uint64_t
undelivered_detach(struct engine *e)
{
    struct undelivered *u = e->exec.undelivered;
    while (u && u->place == 0)
        u = u->next;
    uint64_t place = u ? u->place : 0;
    if (u)
        u->place = 0;
    return place;
}

bool
undelivered_put_back_next(struct engine *e, struct buf *reply)
{
    struct undelivered *u = e->exec.undelivered;
    exec_ahead_begin(e);
    if (!put_back(e, u, reply))
        return false;
    e->exec.undelivered = u->next;
    resp_value_destroy(u->reply);
    free(u);
    return true;
}

void
undelivered_put_back(struct engine *e)
{
    struct buf reply;
    buf_init(&reply);
    while (e->exec.undelivered && undelivered_put_back_next(e, &reply))
        buf_clear(&reply, SIZE_MAX);
    buf_destroy(&reply);
}
