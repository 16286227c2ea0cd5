/* large_clients.c - see large_clients.h. */
#include "telemetry/exporter/large_clients.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/web/display_text.h"

#define STEP_SPANS 8u /* of records, some 30 in each */
#define LOOKED_NS 10000000000LL

static void
insert_by_memory(struct large_list *l, const struct client_sh *c)
{
    unsigned i = l->n;
    while (i > 0 && l->client[i - 1].memory < c->memory)
        i--;
    if (i == LARGE_SHOWN)
        return;
    l->n += l->n < LARGE_SHOWN;
    memmove(&l->client[i + 1], &l->client[i], (l->n - 1 - i) * sizeof l->client[0]);
    l->client[i] = *c;
}

void
large_clients_step(struct large_clients *l, struct engine *e)
{
    if (!l->asked_ns || clock_ns() - l->asked_ns > LOOKED_NS)
        return;
    for (unsigned i = 0; i < STEP_SPANS; i++) {
        size_t n;
        struct client_view *some = clients_some(e, &l->place, &n);
        for (size_t c = 0; c < n; c++)
            insert_by_memory(&l->found, &some[c].copy);
        free(some);
        if (l->place.slot > 0 || l->place.off)
            continue;
        l->last = l->found; /* the walk is complete */
        l->found.n = 0;
        return;
    }
}

/* A record cuts a text to its field, so one that fills the field gets the mark of a cut. */
static json_t *
text_of(const char *s, size_t room)
{
    const size_t length = strnlen(s, room);
    return display_text(s, length, length + 1 >= room ? SIZE_MAX : length);
}

/* The library's name from CLIENT SETINFO; it has no blanks. */
static json_t *
library_of(const struct client_sh *c)
{
    static const char field[] = " lib-name=";
    const char *at = strstr(c->more, field);
    const char *name = at ? at + sizeof field - 1 : "";
    return display_text(name, strcspn(name, " "), strcspn(name, " "));
}

json_t *
large_clients_json(struct large_clients *l)
{
    json_t *all = json_array();
    int64_t now_ms = clock_wall_ms();
    if (clock_ns() - l->asked_ns > LOOKED_NS) /* the walk has rested, so its result is old */
        l->last.n = 0;
    l->asked_ns = clock_ns();
    for (unsigned i = 0; i < l->last.n; i++) {
        const struct client_sh *c = &l->last.client[i];
        int64_t idle_ms = now_ms > c->active_ms ? now_ms - c->active_ms : 0;
        json_array_append_new(all,
            json_pack("{s:o, s:I, s:o, s:o, s:o, s:o, s:I, s:I}", "client",
                text_of(c->peer, sizeof c->peer), "db", (json_int_t)c->db, "library", library_of(c),
                "name", text_of(c->name, sizeof c->name), "user", text_of(c->user, sizeof c->user),
                "command", text_of(c->command, sizeof c->command), "idle_s",
                (json_int_t)(idle_ms / 1000), "bytes", (json_int_t)c->memory));
    }
    return all;
}
