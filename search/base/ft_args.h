/* ft_args.h - reads the words of an FT.* command from left to right, with RediSearch's errors.
 *
 * `option` is the keyword that an error names.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_ARGS_H
#define KVSTASH_SEARCH_BASE_FT_ARGS_H

#include "lib/resp/resp_parse.h"
#include "search/base/ft_work.h"

struct ft_args {
    const struct resp_arg *words;
    size_t count, at;
    struct ft_work *work;
};

static inline size_t
ft_args_left(const struct ft_args *a)
{
    return a->count - a->at;
}

/* The next word; there is one. ft_args_next moves past it. */
struct ft_text ft_args_peek(const struct ft_args *a);
struct ft_text ft_args_next(struct ft_args *a);
/* Moves past the next word if it is this keyword. False is no failure. */
bool ft_args_take(struct ft_args *a, const char *keyword);

/* A keyword that sets a bool; one that is accepted and ignored has NULL. */
struct ft_flag {
    const char *keyword;
    bool *value;
};
/* Likewise for any of some flags, which end with a NULL keyword. */
bool ft_args_take_flag(struct ft_args *a, const struct ft_flag *flags);

bool ft_args_text(struct ft_args *a, const char *option, struct ft_text *text);
bool ft_args_number(struct ft_args *a, const char *option, double *number);
bool ft_args_integer(
    struct ft_args *a, const char *option, int64_t least, int64_t most, int64_t *integer);
/* A count, and that many words. */
bool ft_args_list(struct ft_args *a, const char *option, struct ft_args *list);

/* These two take the next word as they say, but leave the error to the caller. */
bool ft_args_try_integer(struct ft_args *a, int64_t least, int64_t most, int64_t *integer);
/* The place of the word among names that end with NULL; -1: it is none of them. */
int ft_args_try_choice(struct ft_args *a, const char *const *names);

/* The names and values behind PARAMS. */
struct ft_params {
    struct ft_pair *pairs; /* sorted by name */
    size_t count;
};
bool ft_args_params(struct ft_args *a, struct ft_params *params);
/* Fails if there is no parameter of this name. */
bool ft_params_find(
    const struct ft_params *params, struct ft_text name, struct ft_text *value, struct ft_work *w);

/* False: the text is no whole number. */
bool ft_integer_read(struct ft_text text, int64_t *integer);

#endif
