/* import_links.c - the connections of an import: one for each database (see import_links.h). */
#include "cli/transfer/import_links.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

bool
import_links_begin(struct import_links *l, bool cluster)
{
    if (cluster && (l->primaries = primaries_ask(&l->address, l->error)) == NULL)
        return false;
    unsigned count = cluster ? l->primaries->count : IMPORT_LINKS_MAX;
    l->link = calloc(count, sizeof *l->link);
    l->count = l->link != NULL ? count : 0;
    if (l->link == NULL)
        snprintf(l->error, sizeof l->error, "out of memory");
    return l->link != NULL;
}

/* Servers do that with idle connections (timeout). */
static bool
was_closed(const struct import_link *c)
{
    char byte;
    return c->open == 0 && recv(c->link.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

struct import_link *
import_links_find(struct import_links *l, uint64_t db)
{
    struct import_link *found = &l->link[db % l->count];
    if (found->link.reader != NULL && was_closed(found)) {
        link_close(&found->link);
        l->open--;
    }
    return found->link.reader != NULL && found->db == (int64_t)db ? found : NULL;
}

static bool
connect_one(struct import_links *l, struct import_link *to)
{
    unsigned number = (unsigned)(to - l->link);
    struct link_address address = l->primaries != NULL ? primaries_address(l->primaries, number) : l->address;
    address.database = 0;
    l->open++;
    to->db = l->primaries != NULL ? number : 0;
    if (link_open(&to->link, &address))
        return true;
    snprintf(l->error, sizeof l->error, "%s", to->link.error);
    return false;
}

static bool
has_no(struct import_links *l, uint64_t db, const char *why)
{
    snprintf(l->error, sizeof l->error, "database %" PRIu64 " cannot be selected: %.500s; --no-db leaves it out", db, why);
    return false;
}

static bool
select_db(struct import_links *l, struct import_link *on, uint64_t db)
{
    char number[24];
    int n = snprintf(number, sizeof number, "%" PRIu64, db);
    struct resp_value *reply = link_command(&on->link, 2, (struct resp_arg[]){ { .data = "SELECT", .len = 6 }, { .data = number, .len = (size_t)n } });
    bool ok = reply != NULL && reply->type != RESP_ERROR;
    if (!ok)
        has_no(l, db, reply != NULL ? reply->text : on->link.error);
    resp_value_destroy(reply);
    on->db = ok ? (int64_t)db : -1;
    return ok;
}

struct import_link *
import_links_select(struct import_links *l, uint64_t db)
{
    struct import_link *to = &l->link[db % l->count];
    if ((to->link.reader == NULL && !connect_one(l, to)) || (to->db != (int64_t)db && !select_db(l, to, db)))
        return NULL;
    l->databases = db < l->databases ? l->databases : db + 1;
    return to;
}

/* They are numbered without gaps, so mostly nobody has to be asked. */
bool
import_links_has(struct import_links *l, uint64_t db)
{
    struct link probe;
    struct link_address address = l->address;
    if (db < l->databases)
        return true;
    address.database = (int64_t)db;
    bool ok = link_open(&probe, &address) || has_no(l, db, probe.error);
    link_close(&probe);
    l->databases = ok ? db + 1 : l->databases;
    return ok;
}

void
import_links_close(struct import_links *l)
{
    for (struct import_link *c = l->link; c < l->link + l->count; c++) {
        if (c->link.reader != NULL)
            link_close(&c->link);
        buf_destroy(&c->out);
    }
    free(l->link);
    free(l->primaries);
}
