/* rows_search.c - the commands of search.
 *
 * Those on indexes name no keys, so in MULTI and in scripts they get all shards. The sentences are
 * our own. How rows are written: runtime/call/command_row.h.
 */
#include "runtime/call/command_table.h"
#include "search/commands/cmd_ft.h"
#include "types/set/cmd_set.h"

/* A command that drops an index can delete all its keys, so it is dangerous. */
#define ROW_OF(group_, name_, run_, arity_, flags_, since_, cost_, says_)                          \
    .name = name_, .run = run_, .arity = arity_, .flags = flags_,                                  \
    .acl = ACL_SEARCH | ((flags_) == DROPS ? ACL_DANGEROUS : 0), .group = group_, .since = since_, \
    .complexity = cost_, .summary = says_
#define FT_ROW(...) ROW_OF("search", __VA_ARGS__)
#define SUGGESTION_ROW(...) ROW_OF("suggestion", __VA_ARGS__)
#define OPTION(name_, token_) TOKEN(name_, token_, .flags = ARG_OPTIONAL)
#define GROWS (CMD_WRITE | CMD_DENYOOM)
#define DROPS (CMD_WRITE | CMD_RESUMES)
#define INDEX ARG("index", STRING)
#define ALIAS ARG("alias", STRING)
#define QUERY ARG("query", STRING)
#define OPTIONS ARG("option", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE)
#define FIELDS ARG("field", STRING, .flags = ARG_MULTIPLE)
#define SKIP_SCAN TOKEN("skipinitialscan", "SKIPINITIALSCAN", .flags = ARG_OPTIONAL)
#define BY_MATCHES "O(N) for N documents that the query's clauses match"

#define CREATE_ARGS ARGS(INDEX, OPTIONS, TOKEN("schema", "SCHEMA"), FIELDS)
#define ALTER_ARGS ARGS(INDEX, SKIP_SCAN, TOKEN("schema", "SCHEMA"), TOKEN("add", "ADD"), FIELDS)
#define DROP_ARGS ARGS(INDEX, TOKEN("dd", "DD", .flags = ARG_OPTIONAL))
#define SYNONYM_ARGS                                                                               \
    ARGS(INDEX, ARG("group", STRING), SKIP_SCAN, ARG("word", STRING, .flags = ARG_MULTIPLE))

/* A form in which Redis sends a command to its replicas; Redis 8 puts "_" in front of the name. */
#define SENT(name_, run_, arity_, flags_, ...)                                                     \
    {                                                                                              \
        FT_ROW(name_, run_, arity_, flags_, "2.0.0", "O(1)",                                       \
            "Replicates an index change; used internally by Redis."),                              \
            .doc_flags = DOC_SYSCMD, __VA_ARGS__                                                   \
    }
#define SENT_IF(prefix_)                                                                           \
    SENT(prefix_ "._aliasaddifnx", cmd_ft_aliasadd_if_new, 3, GROWS, ARGS(ALIAS, INDEX)),          \
        SENT(prefix_ "._aliasdelifx", cmd_ft_aliasdel_if_there, 2, CMD_WRITE, ARGS(ALIAS)),        \
        SENT(prefix_ "._alterifnx", cmd_ft_alter_if_new, -5, GROWS, ALTER_ARGS),                   \
        SENT(prefix_ "._createifnx", cmd_ft_create_if_new, -2, GROWS, CREATE_ARGS),                \
        SENT(prefix_ "._dropindexifx", cmd_ft_dropindex_if_there, -2, DROPS, DROP_ARGS)

/* clang-format off */
static const struct command_row ft_config[] = {
    {FT_ROW("ft.config|get", cmd_ft_config_get, 3, CMD_LOADING | CMD_STALE, "1.0.0", "O(1)",
        "Returns the parameters of search."), ARGS(ARG("option", PATTERN))},
    {FT_ROW("ft.config|help", cmd_help, 2, CMD_LOADING | CMD_STALE, "1.0.0", "O(1)",
        "Lists the subcommands.")},
    {FT_ROW("ft.config|set", cmd_ft_config_set, 4,
        CMD_LOGGED | CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE, "1.0.0", "O(1)",
        "Changes a parameter of search."), ARGS(ARG("option", STRING), ARG("value", STRING))},
    {0},
};

const struct command_row command_rows_search[] = {
    SENT_IF("_ft"),
    SENT("_ft.aliasupdate", cmd_ft_aliasupdate, 3, GROWS, ARGS(ALIAS, INDEX)),
    SENT("_ft.synupdate", cmd_ft_synupdate, -4, GROWS, SYNONYM_ARGS),
    SENT_IF("ft"),
    {FT_ROW("ft._list", cmd_ft_list, 1, CMD_READONLY, "2.0.0", "O(N) for N indexes",
        "Lists the indexes of the database.")},
    {FT_ROW("ft.aggregate", cmd_ft_aggregate, -3, CMD_READONLY, "1.1.0", BY_MATCHES,
        "Groups, sorts and transforms the documents that a query finds."),
        ARGS(INDEX, QUERY, OPTIONS)},
    {FT_ROW("ft.aliasadd", cmd_ft_aliasadd, 3, GROWS, "1.0.0", "O(1)",
        "Adds an alias to an index."), ARGS(ALIAS, INDEX)},
    {FT_ROW("ft.aliasdel", cmd_ft_aliasdel, 2, CMD_WRITE, "1.0.0", "O(1)",
        "Removes an alias."), ARGS(ALIAS)},
    {FT_ROW("ft.aliaslist", cmd_ft_aliaslist, 2, CMD_READONLY, "8.10.0", "O(N) for N aliases",
        "Lists the aliases of an index."), ARGS(INDEX)},
    {FT_ROW("ft.aliasupdate", cmd_ft_aliasupdate, 3, GROWS, "1.0.0", "O(1)",
        "Moves an alias to an index, or adds it."), ARGS(ALIAS, INDEX)},
    {FT_ROW("ft.alter", cmd_ft_alter, -5, GROWS, "1.0.0",
        "O(1); O(N) in the background for N keys", "Adds fields to an index."), ALTER_ARGS},
    {FT_ROW("ft.config", NULL, -2, 0, "1.0.0", "Depends on the subcommand",
        "Reads and changes the parameters of search."), .subs = ft_config},
    {FT_ROW("ft.create", cmd_ft_create, -2, GROWS, "1.0.0",
        "O(1); O(N) in the background for N keys",
        "Creates an index over hashes or JSON documents."), CREATE_ARGS},
    {FT_ROW("ft.cursor", cmd_ft_cursor, -4, CMD_READONLY, "1.1.0", "O(N) for N rows",
        "Reads the next rows of an aggregation, or deletes its cursor."),
        ARGS(ARG("action", ONEOF, ARGS(TOKEN("read", "READ"), TOKEN("del", "DEL"))), INDEX,
            ARG("cursor", INTEGER),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"))},
    {FT_ROW("ft.drop", cmd_ft_drop, -2, DROPS, "1.0.0", "O(N) for N documents; with KEEPDOCS O(1)",
        "Drops an index, and deletes its keys unless KEEPDOCS is given."),
        ARGS(INDEX, OPTION("keepdocs", "KEEPDOCS"))},
    {FT_ROW("ft.dropindex", cmd_ft_dropindex, -2, DROPS, "2.0.0",
        "O(1); with DD O(N) for N documents",
        "Drops an index, and with DD deletes its keys."), DROP_ARGS},
    {FT_ROW("ft.explain", cmd_ft_explain, -3, CMD_READONLY, "1.0.0", "O(1)",
        "Returns the parsed form of a query."), ARGS(INDEX, QUERY, OPTIONS)},
    {FT_ROW("ft.explaincli", cmd_ft_explaincli, -3, CMD_READONLY, "1.0.0", "O(1)",
        "Returns the parsed form of a query, as a list of lines."), ARGS(INDEX, QUERY, OPTIONS)},
    {FT_ROW("ft.hybrid", cmd_ft_hybrid, -3, CMD_READONLY, "8.4.0", BY_MATCHES,
        "Ranks documents by a text query and a vector query together."),
        ARGS(INDEX, TOKEN("search", "SEARCH"), QUERY, OPTIONS)},
    {FT_ROW("ft.info", cmd_ft_info, 2, CMD_READONLY, "1.0.0", "O(1)",
        "Returns the definition, size and progress of an index."), ARGS(INDEX)},
    {FT_ROW("ft.profile", cmd_ft_profile, -5, CMD_READONLY, "2.2.0", BY_MATCHES,
        "Runs a query, and reports the time and the matches of each clause."),
        ARGS(INDEX,
            ARG("kind", ONEOF, ARGS(TOKEN("search", "SEARCH"), TOKEN("aggregate", "AGGREGATE"))),
            OPTION("limited", "LIMITED"), ARG("query", STRING, .token = "QUERY"), OPTIONS)},
    {FT_ROW("ft.search", cmd_ft_search, -3, CMD_READONLY, "1.0.0", BY_MATCHES,
        "Finds documents by words, tags, numbers, places and vectors."),
        ARGS(INDEX, QUERY, OPTIONS)},
    {FT_ROW("ft.spellcheck", cmd_ft_spellcheck, -3, CMD_READONLY, "1.4.0",
        "O(N) for each unknown word, with N words in the index and the dictionaries",
        "Suggests corrections for the words of a query that no document has."),
        ARGS(INDEX, QUERY, OPTIONS)},
    {FT_ROW("ft.syndump", cmd_ft_syndump, 2, CMD_READONLY, "1.2.0", "O(N) for N synonyms",
        "Lists the synonyms of an index."), ARGS(INDEX)},
    {FT_ROW("ft.synupdate", cmd_ft_synupdate, -4, GROWS, "1.2.0", "O(N) for N synonyms",
        "Adds words to a group of synonyms."), SYNONYM_ARGS},
    {FT_ROW("ft.tagvals", cmd_ft_tagvals, 3, CMD_READONLY, "1.0.0", "O(N) for N tags",
        "Lists the distinct tags of a field."), ARGS(INDEX, ARG("field", STRING))},
    {0},
};

const struct command_row command_rows_suggestion[] = {
    {SUGGESTION_ROW("ft.dictadd", cmd_sadd, -3, GROWS, "1.4.0", "O(1) for each word",
        "Adds words to a spelling dictionary."), KEY_AT(1, KEY_RW | KEY_INSERT),
        ARGS(ARG("key", KEY), ARG("member", STRING, .flags = ARG_MULTIPLE))},
    {SUGGESTION_ROW("ft.dictdel", cmd_srem, -3, CMD_WRITE, "1.4.0", "O(1) for each word",
        "Removes words from a spelling dictionary."), KEY_AT(1, KEY_RW | KEY_DELETE),
        ARGS(ARG("key", KEY), ARG("member", STRING, .flags = ARG_MULTIPLE))},
    {SUGGESTION_ROW("ft.dictdump", cmd_ft_dictdump, 2, CMD_READONLY, "1.4.0",
        "O(N log N) for N words", "Lists the words of a spelling dictionary."),
        KEY_AT(1, KEY_RO | KEY_ACCESS), ARGS(ARG("key", KEY))},
    {SUGGESTION_ROW("ft.sugadd", cmd_ft_sugadd, -4, GROWS, "1.0.0", "O(log N) for N suggestions",
        "Adds a suggestion to a dictionary, or changes its weight."),
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(ARG("key", KEY), ARG("string", STRING), ARG("score", DOUBLE), OPTION("incr", "INCR"),
            ARG("payload", STRING, .flags = ARG_OPTIONAL, .token = "PAYLOAD"))},
    {SUGGESTION_ROW("ft.sugdel", cmd_ft_sugdel, 3, CMD_WRITE, "1.0.0", "O(log N) for N suggestions",
        "Removes a suggestion from a dictionary."), KEY_AT(1, KEY_RW | KEY_DELETE),
        ARGS(ARG("key", KEY), ARG("string", STRING))},
    {SUGGESTION_ROW("ft.sugget", cmd_ft_sugget, -3, CMD_READONLY, "1.0.0",
        "O(N) for N suggestions with this beginning; with FUZZY for all",
        "Returns the best suggestions that begin with a prefix."), KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("prefix", STRING), OPTION("fuzzy", "FUZZY"),
            OPTION("trim", "TRIM"),
            OPTION("withscores", "WITHSCORES"), OPTION("withpayloads", "WITHPAYLOADS"),
            ARG("max", INTEGER, .flags = ARG_OPTIONAL, .token = "MAX"))},
    {SUGGESTION_ROW("ft.suglen", cmd_ft_suglen, 2, CMD_READONLY, "1.0.0", "O(1)",
        "Counts the suggestions of a dictionary."), KEY_AT(1, KEY_RO), ARGS(ARG("key", KEY))},
    {0},
};
/* clang-format on */
