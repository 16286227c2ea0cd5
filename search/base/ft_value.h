/* ft_value.h - the values of expressions, and of the rows of FT.AGGREGATE.
 *
 * A value owns nothing: its text or items lie in a work's memory.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_VALUE_H
#define KVSTASH_SEARCH_BASE_FT_VALUE_H

#include "search/base/ft_work.h"

enum ft_kind {
    FT_ABSENT, /* the row has no such property: a reply leaves it out */
    FT_NULL,   /* a reply has nil */
    FT_NUMBER, /* a reply has the string of ft_number_write */
    FT_STRING,
    FT_LIST,
};

#define FT_LIST_DEPTH_MAX 16u

struct ft_value {
    enum ft_kind kind;
    uint32_t depth; /* FT_LIST: lists in one another, this one among them */
    union {
        double number;
        struct ft_text text;
        struct {
            struct ft_value *items;
            size_t count;
        };
    };
    /* Optional: what a reply has in its place, such as all matches of a JSON path. */
    const struct ft_text *shown;
};

static inline struct ft_value
ft_number(double number)
{
    return (struct ft_value){.kind = FT_NUMBER, .number = number};
}

static inline struct ft_value
ft_string(struct ft_text text)
{
    return (struct ft_value){.kind = FT_STRING, .text = text};
}

/* Fails for a list that is deeper than FT_LIST_DEPTH_MAX, or that no reply could hold. */
bool ft_list(struct ft_value *items, size_t count, struct ft_value *list, struct ft_work *w);

/* As RediSearch shows numbers: a whole one with all digits, others with 12. Returns the length. */
#define FT_NUMBER_CHARS 32u
size_t ft_number_write(double number, char text[FT_NUMBER_CHARS]);
/* False: the text is no number, or NaN. "inf", "+inf" and "-inf" are numbers. */
bool ft_number_read(struct ft_text text, double *number);

/* False: it is neither a number nor the text of one. */
bool ft_value_to_number(const struct ft_value *v, double *number);
/* The text of a string or a number; other values have the empty text. */
bool ft_value_to_text(const struct ft_value *v, struct ft_text *text, struct ft_work *w);
bool ft_value_is_true(const struct ft_value *v);
/* A total order: no value, numbers (NaN first), strings by their bytes, lists. */
int ft_value_compare(const struct ft_value *a, const struct ft_value *b);
/* Values that compare equal have the same hash. */
uint64_t ft_value_hash(const struct ft_value *v, uint64_t seed);
/* The steps that it takes to compare or to hash the value. */
uint64_t ft_value_cost(const struct ft_value *v);

#endif
