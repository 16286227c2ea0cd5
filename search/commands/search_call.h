/* search_call.h - what the commands on one index have in common: finding it, rights, the view,
 * time-outs, and errors.
 *
 *     static bool answer(struct search_call *call)
 *     {
 *         return search_call_view(call, NULL) && ... call->view.ft, &call->work ...
 *     }
 *     search_call_run(c, &(struct search_target){...}, answer);
 *
 * In MULTI and in scripts all shards are held when the command begins, and stay so. The functions
 * here take locks only if none is held, so a command need not know.
 *
 * Process: workers; the replicator and loaders for commands that define. Locks: as told. Crash:
 * nothing is changed here but by publishing. Fails: false, and the work has stopped.
 */
#ifndef KVSTASH_SEARCH_COMMANDS_SEARCH_CALL_H
#define KVSTASH_SEARCH_COMMANDS_SEARCH_CALL_H

#include "runtime/call/cmd.h"
#include "search/query/ft_counts.h"
#include "search/query/ft_request.h"
#include "search/store/search_view.h"

#define SEARCH_STEPS_A_MICROSECOND 40u /* the library's steps for one of cmd_step */

/* Client libraries compare these errors, so each command has the one that RediSearch 2 gave. */
enum search_missing {
    SEARCH_NO_SUCH_INDEX,   /* NAME: no such index */
    SEARCH_UNKNOWN_INDEX,   /* Unknown index name */
    SEARCH_UNKNOWN_TO_DROP, /* Unknown Index name */
    SEARCH_NOT_FOUND,       /* of commands that came later */
    SEARCH_MISSING_IS_FINE, /* +OK */
};
#define SEARCH_NOT_FOUND_TEXT "SEARCH_INDEX_NOT_FOUND Index not found: %.*s"

/* Which index a command is about. */
struct search_target {
    int arg; /* its name or alias */
    enum search_missing missing;
    bool defines;    /* it runs in a transaction that holds all shards */
    uint32_t rights; /* to the index's keys, besides reading them: enum acl_key_right */
};

/* The coordinator's request for a part (search_fanout.h). */
struct search_asked {
    struct ft_settings settings;
    int64_t timeout_ms;
    bool only_counts;
    struct ft_shard shard;
    bool had_other_keys; /* than the part covers, when it began */
};

struct search_call {
    struct cmd *cmd;
    struct search_index *index;
    struct ft_work work;
    struct search_view view;
    const struct resp_arg *words; /* those behind the index's name */
    size_t word_count;
    /* The command sets it when keys have changed under its view, and returns false. It then runs
     * again, and the third time with all shards locked. */
    bool keys_changed;
    bool has_renewed; /* see struct ft_view */
    int64_t began_ns;
    struct ft_profile *profile; /* set by FT.PROFILE */
    struct fanout_part *part;   /* NULL unless a coordinator has asked for one, */
    struct search_asked asked;  /* with this */
    bool may_wait;              /* it holds no locks: not in MULTI or a script */
    int64_t timeout_ms;
};

/* Writes the reply and returns true; or returns false, and the work's error is the reply. */
typedef bool search_call_fn(struct search_call *call);
void search_call_run(struct cmd *c, const struct search_target *target, search_call_fn *fn);

/* The answers of FT.SEARCH and FT.AGGREGATE, which FT.PROFILE runs too. */
search_call_fn cmd_ft_search_answer, cmd_ft_aggregate_answer;

/* The server's parameters as they are now. */
struct ft_settings search_call_settings(const struct search_call *call);

/* Takes call->view, once the walk over existing keys has brought all that the request needs. With
 * `request` NULL the command needs every field. `timeout_ms` is that of struct ft_request. */
bool search_call_view(
    struct search_call *call, const struct ft_request *request, int64_t timeout_ms);
/* The same without waiting: the view may lack keys that the walk has not come to. */
bool search_call_view_now(struct search_call *call);

/* Locks shards for reading, and makes sure that the index is still there. *taken tells
 * search_call_unlock whether they were held before. */
bool search_call_lock(struct search_call *call, const struct search_shards *set, bool *taken);
void search_call_unlock(struct search_call *call, bool taken);
/* Begins the command's transaction with the home shard, or with all; exec commits it. It closes the
 * view, and makes sure that the index is still there. */
bool search_call_begin(struct search_call *call, bool all_shards);

/* May the client's user read all keys that the schema covers, and has it these rights too? */
bool search_call_is_permitted(const struct cmd *c, const struct ft_schema *schema, uint32_t rights);
/* The same, for a command that is refused otherwise: ACL LOG and the audit then get the name in
 * argument `arg` as the refused key. */
bool search_call_permit(
    const struct cmd *c, int arg, const struct ft_schema *schema, uint32_t rights);
#define SEARCH_NOPERM "NOPERM User does not have the required permissions to query the index"

/* The reply for work that has stopped, unless the command is to run again. */
void search_call_reply_stop(struct cmd *c, const struct ft_work *w);
/* A simple string, as RediSearch has them; a bulk string if the text cannot be one. */
void search_call_reply_word(struct resp_out *out, struct ft_text text);
/* What stands around the rows of a query: in RESP2 the total, in RESP3 a map. In RESP2 the rows
 * are `items` values, in RESP3 each is one. */
void search_call_reply_head(struct resp_out *out, uint64_t total, size_t rows, size_t items);
void search_call_reply_tail(struct resp_out *out, uint64_t total);

#endif
