/* moving_clients.c - finds clients in the connection table (see moving_clients.h).
 *
 * The worker that lists a client writes its session in the table. So a copy is valid only if the
 * session is unchanged afterwards; otherwise the reader looks for the client in that worker's list.
 */
#include "runtime/clients/moving_clients.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/acl/acl_user.h"
#include "lib/base/address.h"
#include "lib/base/clock.h"
#include "runtime/call/command_table.h"
#include "runtime/clients/cmd_client_options.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/control.h"
#include "runtime/server/stats.h"

#define TRIES 8          /* for one client, which seldom moves between two reads */
#define WORDS_READ 4096u /* the names and the client's options come first */
#define OTHER_MARKS ((1u << CONN_COMMAND_SHIFT) - 1)

/* ---- the last command ------------------------------------------------------------------------ */

/* command_find_full would miss a command that the configuration has renamed. */
static const struct command_row *
row_named(const char *name)
{
    size_t front = strcspn(name, "|");
    const struct command_row *row = command_find_row(name, front);
    const char *sub = name + front + 1;
    return row && name[front] ? command_find_sub(row, sub, strlen(sub)) : row;
}

void
moving_clients_put_command(struct conn_session_sh *s, const char *name)
{
    const struct command_row *row = name ? row_named(name) : NULL;
    unsigned number = row ? stats_id(row) + 1 : 0;
    s->marks = (s->marks & OTHER_MARKS) | number << CONN_COMMAND_SHIFT;
}

/* The program before an upgrade may have numbered its commands differently. */
static const char *
command_of(const struct conn_session_sh *s)
{
    unsigned number = s->marks >> CONN_COMMAND_SHIFT;
    return number > 0 && number <= stats_count() ? stats_row(number - 1)->name : NULL;
}

const char *
moving_clients_take_command(struct conn_session_sh *s)
{
    const char *name = command_of(s);
    s->marks &= OTHER_MARKS;
    return name;
}

/* ---- views ----------------------------------------------------------------------------------- */

/* The id of the descriptor's client; 0: there is none, or it is being closed. */
static uint64_t
id_at(int fd)
{
    const struct conn_sh *c = conn_table_of(fd);
    enum conn_state state = conn_owner_state(atomic_load(&c->owner));
    if (state != CONN_OPEN && state != CONN_MOVED)
        return 0;
    const struct conn_session_sh *s = conn_table_session(fd, atomic_load(&c->session));
    uint64_t id = s->id;
    return s->ends || atomic_load(&c->killed) == (uint32_t)id ? 0 : id;
}

/* words: the session's text as worker/progress.c writes it, with a NUL after it. False: it is not
 * that of a client that can move. */
static bool
parse_session_text(struct client_sh *to, const char *words, size_t n)
{
    const char *end = words + n, *name = words + strlen(words) + 1;
    if (name >= end)
        return false;
    const char *name_end = name + strlen(name); /* WORDS_READ may have cut a long name */
    const char *requests = name_end < end ? name_end + 1 : end;
    snprintf(to->user, sizeof to->user, "%.*s", CLIENTS_USER_MAX - 1, *words ? words : ACL_DEFAULT);
    snprintf(to->name, sizeof to->name, "%.*s", CLIENTS_NAME_MAX - 1, name);
    return cmd_client_options_describe_saved(
        requests, (size_t)(end - requests), to->more, sizeof to->more);
}

/* False: the text lies in a worker's own buffers. */
static bool
read_session_text(int fd, const struct conn_session_sh *s, char *words, size_t n)
{
    if (s->text_buffer == 0 && n <= sizeof s->text) {
        memcpy(words, s->text, n);
        return true;
    }
    off_t at = s->bytes <= CONN_BUFFER_BYTES ? conn_table_transit(fd, CONN_TRANSIT_WORDS)
                                             : conn_table_large_transit(fd, CONN_TRANSIT_WORDS);
    return s->text_buffer > CONN_BUFFERS && pread(conn_table_file(), words, n, at) == (ssize_t)n;
}

/* The client as its session in the table shows it. The replicator has neither the client's socket
 * nor the table's file, so it reads no addresses and no text. */
static bool
view_session(int fd, uint64_t id, struct client_view *v)
{
    const bool whole = conn_table() != NULL;
    const struct conn_sh *c = conn_table_of(fd);
    unsigned which = atomic_load(&c->session);
    const struct conn_session_sh *shared = conn_table_session(fd, which), s = *shared;
    char words[WORDS_READ + 1] = "";
    size_t n = s.bytes < WORDS_READ ? s.bytes : WORDS_READ;
    if (s.id != id || (whole && ((s.marks & CONN_WAITS) || !read_session_text(fd, &s, words, n))))
        return false;
    *v = (struct client_view){.worker = conn_owner_slot(atomic_load(&c->owner)),
        .copy = {.id = id,
            .created_ms = s.created_ms,
            .active_ms = clock_wall_ms(),
            .db = s.db,
            .flags = s.flags,
            .fd = (uint32_t)fd,
            .resp = s.resp,
            .redirect = -1,
            .multi = s.marks & CONN_IN_MULTI ? 0 : -1}};
    const char *command = command_of(&s);
    snprintf(v->copy.command, sizeof v->copy.command, "%s", command ? command : "NULL");
    if (whole) /* a client that has reset has no address */
        address_ends(fd, v->copy.local, v->copy.peer);
    /* The copies precede the second read; pairs with the release in progress.c's switch_session. */
    atomic_thread_fence(memory_order_acquire);
    return atomic_load(&c->session) == which && memcmp(shared, &s, sizeof s) == 0 &&
        (!whole || parse_session_text(&v->copy, words, n));
}

static bool
find_view(struct engine *e, int fd, uint64_t id, struct client_view *v)
{
    for (int i = 0; i < TRIES && id_at(fd) == id; i++) {
        unsigned slot = conn_owner_slot(atomic_load(&conn_table_of(fd)->owner));
        if (clients_one(e, slot, id, v) || view_session(fd, id, v))
            return true;
    }
    return false;
}

static int
by_id(const void *id, const void *view)
{
    uint64_t x = *(const uint64_t *)id, y = ((const struct client_view *)view)->copy.id;
    return x < y ? -1 : x > y;
}

static int
by_view_id(const void *a, const void *b)
{
    uint64_t id = ((const struct client_view *)a)->copy.id;
    return by_id(&id, b);
}

struct client_view *
moving_clients_and_all(struct engine *e, size_t *n)
{
    uint64_t newest = atomic_load(&e->control->next_client);
    struct client_view *all = clients_all(e, n), v;
    if (!all || !conn_table_look(0))
        return all;
    size_t listed = *n;
    for (int fd = 0; fd <= conn_table_highest(); fd++) {
        uint64_t id = id_at(fd);
        if (id == 0 || id > newest || bsearch(&id, all, listed, sizeof *all, by_id) ||
            !find_view(e, fd, id, &v))
            continue;
        struct client_view *more = realloc(all, (*n + 1) * sizeof *all);
        if (!more)
            break; /* the others are still worth having */
        all = more;
        all[(*n)++] = v;
    }
    if (*n > listed)
        qsort(all, *n, sizeof *all, by_view_id);
    return all;
}

bool
moving_clients_exists(struct engine *e, uint64_t id)
{
    size_t n = 0;
    bool found = clients_find(e, id);
    struct client_view *all = found ? NULL : moving_clients_and_all(e, &n);
    for (size_t i = 0; all && i < n; i++)
        found |= all[i].copy.id == id;
    free(all);
    return found;
}
