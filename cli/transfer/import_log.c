/* import_log.c - the commands of a log on their way to the server (see import_log.h). */
#include "cli/transfer/import_log.h"

#include <inttypes.h>
#include <string.h>

#include "cli/transfer/command_reach.h"
#include "cli/transfer/filter.h"
#include "cli/transfer/import_request.h"
#include "lib/format/aof_check.h"

static bool
put_words(struct import_pipe *p, struct import_link *link, const struct item *item, bool moves_place)
{
    char shown[AOF_CHECK_COMMAND_MAX];
    struct import_open open = { .purpose = IMPORT_COMMAND, .place = item->place, .db = item->db, .moves_place = moves_place };
    aof_check_show(item->argv, item->argc, shown);
    return import_request_put(p, link, item->argc, item->argv, open, import_text(shown));
}

/* What touches several databases waits for what is under way in others, and they wait for it. One connection keeps the order by itself. */
static bool
keep_order(struct import_pipe *p, bool beyond)
{
    return !beyond || p->links.open < 2 || import_pipe_drain(p);
}

static bool
put_single(struct import_pipe *p, const struct item *item)
{
    bool beyond = command_reach(item).beyond;
    return keep_order(p, beyond) && put_words(p, import_request_link(p, item->db), item, true) && keep_order(p, beyond);
}

/* MULTI, late: a log has the SELECT of a transaction behind it, and this way it needs none. */
static bool
begin_multi(struct import_pipe *p, const struct item *item)
{
    struct import_link *link = import_request_link(p, item->db);
    struct import_open open = { .purpose = IMPORT_COMMAND, .place = item->place, .db = item->db };
    p->multi = (struct import_multi){ .link = link, .db = item->db };
    return import_request_put(p, link, 1, (struct resp_arg[]){ import_text("MULTI") }, open, import_text("MULTI"));
}

/* A transaction in several databases. All of them have to be there, because EXEC goes on behind a SELECT that fails; a SELECT that is not even
 * queued has EXEC refused. Where the connection is afterwards depends on that, so it is selected anew. */
static bool
select_in_multi(struct import_pipe *p, const struct item *item)
{
    char number[24];
    struct import_open open = { .purpose = IMPORT_SELECT, .place = item->place, .db = item->db };
    if (!import_links_has(&p->links, item->db))
        return import_request_stop(p, p->links.error);
    snprintf(number, sizeof number, "%" PRIu64, item->db);
    p->multi.link->db = -1;
    p->multi.db = item->db;
    p->multi.beyond = true;
    if (!keep_order(p, true)) /* a server without MULTI runs what follows at once */
        return false;
    return import_request_put(p, p->multi.link, 2, (struct resp_arg[]){ import_text("SELECT"), import_text(number) }, open, import_text("SELECT"));
}

static bool
put_exec(struct import_pipe *p, const struct item *item)
{
    struct import_multi multi = p->multi;
    p->multi.link = NULL;
    return keep_order(p, multi.beyond) && put_words(p, multi.link, item, true) && keep_order(p, multi.beyond);
}

static bool
put_in_multi(struct import_pipe *p, const struct item *item)
{
    if (filter_is_bracket(item)) /* one of which nothing was taken is left out */
        return p->multi.link == NULL || put_exec(p, item);
    if ((p->multi.link == NULL && !begin_multi(p, item)) || (p->multi.db != item->db && !select_in_multi(p, item)))
        return false;
    bool beyond = command_reach(item).beyond;
    p->multi.beyond = p->multi.beyond || beyond;
    return keep_order(p, beyond) && put_words(p, p->multi.link, item, false);
}

bool
import_log_put(struct import_pipe *p, const struct item *item)
{
    if (p->after_keys && !import_pipe_drain(p))
        return false;
    return item->multi ? put_in_multi(p, item) : put_single(p, item);
}
