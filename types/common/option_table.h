/* option_table.h - reads a command's options from a table into a struct.
 *
 *     struct sum { int64_t from; bool verbose; };
 *     static const struct option_table table = {OPTION_ROWS(
 *         {OPTION_INT("from", struct sum, from, 0, INT64_MAX)},
 *         {OPTION_FLAG("verbose", struct sum, verbose)})};
 *
 *     struct sum o = {.from = 0};          the defaults
 *     int at = 2;
 *     if (!option_table_read(c, &table, &at, &o))
 *         return;
 *
 * Options come in any order and any case. If one comes twice, the last one counts, as in Redis.
 * The first wrong argument decides the error. A member of the wrong type does not compile.
 *
 * Process: all that run commands. Locks: none needed. Fails: error replies.
 */
#ifndef KVSTASH_TYPES_OPTION_TABLE_H
#define KVSTASH_TYPES_OPTION_TABLE_H

#include "runtime/call/cmd.h"

/* Arguments of the request; valid as long as c->argv. */
struct option_list {
    const struct resp_arg *first;
    int count;
};

struct option_row;

/* Reads an option's values, from argument *at on, into `member`, and moves *at behind them. At
 * least row->values arguments are there. False: it has replied with an error. */
typedef bool option_fn(struct cmd *c, const struct option_row *row, int *at, void *member);

struct option_row {
    const char *word; /* in lower case; NULL ends the rows */
    option_fn *read;
    int values;    /* arguments that must follow the word */
    size_t offset; /* of the member in the caller's struct */
    int64_t min, max;
    double low, high;
    const char *const *choices;
    /* A row may add these behind its macro. */
    const char *missing; /* the reply if too few arguments follow; NULL: the table's syntax_error */
    const char *error;   /* the reply to a bad value, with its code; NULL: the usual one */
    uint32_t excludes;   /* of all options that share a bit, only one may come, and only once */
};

/* What becomes of a word that no row has. */
enum option_unknown {
    OPTION_UNKNOWN_FAILS,
    OPTION_UNKNOWN_ENDS,    /* the options end there, and the caller reads on */
    OPTION_UNKNOWN_SKIPPED, /* for commands whose clients rely on that */
};

struct option_table {
    const struct option_row *rows;
    enum option_unknown unknown;
    /* The reply to an unknown word, a missing value or an excluded option; NULL: "ERR syntax
     * error". */
    const char *syntax_error;
};

/* Reads options from argument *at on into the struct `into`, whose other members stay as they are.
 * *at is then the first argument that was not read. Each option counts as a step. False: an error
 * was replied, or cmd_step said so; the command returns at once. */
bool option_table_read(struct cmd *c, const struct option_table *table, int *at, void *into);
/* Reads the way in which RedisTimeSeries does; not for new commands. Row by row, it looks for the
 * word in the arguments from `from` up to, but without, `to`. The first one counts, even among the
 * values of another option. Other words are skipped. False: as above. */
bool option_table_search(
    struct cmd *c, const struct option_table *table, int from, int to, void *into);
/* Is this argument the word of a row? For lists that end at the next option. */
bool option_table_has(const struct cmd *c, const struct option_table *table, int arg);

/* ---- rows: each names the word, the struct and its member ---- */

/* clang-format off */
#define OPTION_ROWS(...) .rows = (const struct option_row[]){__VA_ARGS__, {0}}

/* WORD: sets a bool. */
#define OPTION_FLAG(word_, type, member) \
    OPTION_TYPED(word_, type, member, bool, option_read_flag, 0)
/* WORD n: an int64_t from min to max. */
#define OPTION_INT(word_, type, member, min_, max_) \
    OPTION_TYPED(word_, type, member, int64_t, option_read_int, 1), .min = (min_), .max = (max_)
/* WORD x: a double from low to high; never NaN. */
#define OPTION_DOUBLE(word_, type, member, low_, high_) \
    OPTION_TYPED(word_, type, member, double, option_read_double, 1), .low = (low_), .high = (high_)
/* WORD text: a pointer to the argument. */
#define OPTION_STRING(word_, type, member) \
    OPTION_TYPED(word_, type, member, const struct resp_arg *, option_read_string, 1)
/* WORD a|b|c: an int, the index of the choice. The choices are in lower case. */
#define OPTION_CHOICE(word_, type, member, ...) \
    OPTION_TYPED(word_, type, member, int, option_read_choice, 1), \
    .choices = (const char *const[]){__VA_ARGS__, NULL}
/* WORD n a b ...: a struct option_list of n arguments, with n from min to max. */
#define OPTION_LIST(word_, type, member, min_, max_) \
    OPTION_TYPED(word_, type, member, struct option_list, option_read_list, 1), \
    .min = (min_), .max = (max_)
/* WORD and at least so many arguments, which an option_fn of the caller reads. */
#define OPTION_CUSTOM(word_, type, member, read_, values_) \
    .word = (word_), .read = (read_), .values = (values_), .offset = offsetof(type, member)
/* The same, but the function gets the whole struct. */
#define OPTION_CALL(word_, read_, values_) .word = (word_), .read = (read_), .values = (values_)
/* WORD and so many arguments, which change nothing. */
#define OPTION_IGNORED(word_, values_) \
    .word = (word_), .read = option_read_nothing, .values = (values_)

/* The macros' own. */
#define OPTION_TYPED(word_, type, member, member_type, read_, values_) \
    OPTION_CUSTOM(word_, type, member, _Generic(((type *)0)->member, member_type: read_), values_)
/* clang-format on */
option_fn option_read_flag, option_read_int, option_read_double, option_read_string,
    option_read_choice, option_read_list, option_read_nothing;

#endif
