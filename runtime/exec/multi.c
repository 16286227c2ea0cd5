/* multi.c - the queue of MULTI (see multi.h), and the checks `no_multi` and `irreversible`. */
#include "runtime/exec/multi.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/call/command_databases.h"
#include "runtime/server/check.h"
#include "runtime/server/part.h"

const struct part part_multi = {.name = "multi",
    .session_memory = multi_bytes,
    .session_reset = multi_end,
    .session_end = multi_end};

#define FIRST_ROOM 4

/* A transaction may run where all of its commands may. */
#define FLAGS_OF_ALL (uint64_t)(CMD_LOADING | CMD_STALE)

bool
multi_begin(struct session *s)
{
    s->multi = calloc(1, sizeof *s->multi);
    if (!s->multi)
        return false;
    s->multi->all = UINT64_MAX;
    s->multi->bytes = sizeof *s->multi;
    return true;
}

static bool
make_room(struct multi *m)
{
    if (m->count < m->room)
        return true;
    int room = m->room ? 2 * m->room : FIRST_ROOM;
    struct multi_command *more = realloc(m->command, (size_t)room * sizeof *more);
    if (!more)
        return false;
    m->bytes += (size_t)(room - m->room) * sizeof *more;
    m->command = more;
    m->room = room;
    return true;
}

/* Copies the arguments and their bytes into one allocation. */
static struct resp_arg *
copy_args(int argc, const struct resp_arg *argv, size_t *bytes)
{
    size_t head = (size_t)argc * sizeof *argv, n = head;
    for (int i = 0; i < argc; i++)
        n += argv[i].len;
    struct resp_arg *copy = malloc(n);
    if (!copy)
        return NULL;
    char *to = (char *)copy + head;
    for (int i = 0; i < argc; i++) {
        copy[i] = (struct resp_arg){.data = to, .len = argv[i].len};
        memcpy(to, argv[i].data, argv[i].len);
        to += argv[i].len;
    }
    *bytes = n;
    return copy;
}

bool
multi_add(struct multi *m, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    size_t bytes;
    if (m->aborted)
        return true;
    struct resp_arg *copy = make_room(m) ? copy_args(argc, argv, &bytes) : NULL;
    if (!copy)
        return false;
    m->command[m->count++] = (struct multi_command){
        .row = row, .argc = argc, .argv = copy, .bytes = bytes};
    if (row->databases == DATABASE_ARGS_SELECTS)
        m->last_select = m->count;
    m->any |= row->flags;
    m->all &= row->flags;
    m->bytes += bytes;
    return true;
}

void
multi_end(struct engine *e, struct session *s)
{
    struct multi *m = s->multi;
    (void)e;
    if (!m)
        return;
    for (int i = 0; i < m->count; i++) {
        free(m->command[i].argv);
        buf_destroy(&m->command[i].reply);
    }
    free(m->command);
    free(m);
    s->multi = NULL;
}

unsigned
multi_database(const struct session *s, unsigned databases)
{
    if (s->multi->last_select == 0)
        return s->db;
    const struct multi_command *c = &s->multi->command[s->multi->last_select - 1];
    return command_databases_after(
        &(struct command_request){c->row, c->argc, c->argv, s->db, databases});
}

size_t
multi_bytes(const struct session *s)
{
    return s->multi ? s->multi->bytes : 0;
}

uint64_t
multi_flags(const struct session *s, const struct command_row *row)
{
    const struct multi *m = s->multi;
    if (!m || row->in_multi != IN_MULTI_EXEC)
        return row->flags;
    return ((row->flags | m->any) & ~FLAGS_OF_ALL) | (row->flags & m->all & FLAGS_OF_ALL);
}

bool
check_no_multi(const struct check_request *q)
{
    resp_out_error(q->out, "ERR Command not allowed inside a transaction");
    return true;
}

/* Sentinels cannot be told to switch rollbacks off, so their commands may form a transaction of
 * their own. It has nothing to undo: all of them run after the commit. */
bool
check_irreversible(const struct check_request *q)
{
    const struct multi *m = q->session->multi;
    const uint64_t any = m->any | q->row->flags, all = m->all & q->row->flags;
    if (!multi_queues(q->session, q->row) || (all & CMD_FOR_FAILOVER))
        return false;
    if (!command_is_irreversible(q->row) && !(any & CMD_FOR_FAILOVER))
        return false;
    const struct command_row *row = command_is_irreversible(q->row) ? q->row : m->command[0].row;
    resp_out_errorf(q->out,
        "ERR '%s' cannot be rolled back: send it outside the transaction, or send CLIENT "
        "ROLLBACK-ON-ERROR OFF before MULTI",
        row->name);
    return true;
}
