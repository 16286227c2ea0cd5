/* import_index.c - see import_index.h. */
#include "cli/transfer/import_index.h"

#include "cli/transfer/import_request.h"

enum step { STEP_CREATE, STEP_COMPLETE, STEP_DONE, STEP_DAMAGED, STEP_STOPPED };

static bool
ask(struct import_pipe *p, const struct item *index, enum import_purpose purpose, int argc,
    const struct resp_arg *argv)
{
    const struct import_open open = {.purpose = purpose, .place = index->place, .db = index->db};
    return import_request_put(p, import_request_link(p, index->db), argc, argv, open, argv[1]) &&
        import_pipe_drain(p);
}

/* If the index is not created, the commands behind FT.CREATE would change another one. */
static enum step
create(struct import_pipe *p, const struct item *index, const struct resp_request *r)
{
    const uint64_t before = p->counts.indexes;
    if (r->argc < 3 || !item_word_is(&r->argv[0], "FT.CREATE"))
        return STEP_DAMAGED;
    const struct resp_arg drop[] = {import_text("FT.DROPINDEX"), r->argv[1]};
    /* FT.DROPINDEX follows an alias, so it is sent only if an index itself has the name. */
    p->index_exists = false;
    if (!ask(p, index, p->o->replace ? IMPORT_INDEX_TRY : IMPORT_INDEX, r->argc, r->argv))
        return STEP_STOPPED;
    if (p->index_exists &&
        !(ask(p, index, IMPORT_CLEAN, 2, drop) && ask(p, index, IMPORT_INDEX, r->argc, r->argv)))
        return STEP_STOPPED;
    return p->counts.indexes > before ? STEP_COMPLETE : STEP_DONE;
}

/* An RDB file must not make the server run any other command. */
static enum step
complete(struct import_pipe *p, const struct item *index, const struct resp_request *r)
{
    const struct resp_arg *name = &r->argv[0];
    bool known = item_word_is(name, "FT.ALTER") || item_word_is(name, "FT.SYNUPDATE") ||
        item_word_is(name, "FT.ALIASADD");
    if (r->argc < 3 || !known)
        return STEP_DAMAGED;
    return ask(p, index, IMPORT_INDEX_PART, r->argc, r->argv) ? STEP_COMPLETE : STEP_STOPPED;
}

bool
import_index_put(struct import_pipe *p, const struct item *index)
{
    static const struct resp_limits limits = {.bulk_max = INT64_MAX};
    struct buf rest;
    struct resp_parser parser;
    struct resp_request request;
    enum step step = STEP_CREATE;
    buf_init(&rest);
    resp_parser_init(&parser);
    buf_append(&rest, index->value.data, index->value.len);
    while (step == STEP_CREATE || (step == STEP_COMPLETE && buf_pending(&rest) > 0)) {
        if (buf_failed(&rest) ||
            resp_parse(&parser, &rest, &limits, &request) != RESP_PARSE_REQUEST) {
            step = STEP_DAMAGED;
            break;
        }
        step = step == STEP_CREATE ? create(p, index, &request) : complete(p, index, &request);
        resp_parser_release(&parser, &rest);
    }
    resp_parser_destroy(&parser);
    buf_destroy(&rest);
    if (step == STEP_DAMAGED)
        return import_pipe_reject(p, index, "the definition of a search index is damaged");
    return step != STEP_STOPPED;
}
