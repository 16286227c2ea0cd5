/* ft_functions.h - the functions that expressions call: on numbers, strings, times and places.
 *
 * Times are seconds since 1970, in UTC. Source: RediSearch's documentation of aggregations.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_FUNCTIONS_H
#define KVSTASH_SEARCH_BASE_FT_FUNCTIONS_H

#include "search/base/ft_value.h"
#include "types/geo/geo.h"

struct ft_call {
    const struct ft_function *function;
    const struct ft_value *arguments;
    size_t count;
    struct ft_value result; /* FT_NULL before the call */
    struct ft_work *work;
};

struct ft_function {
    const char *name;
    unsigned least, most; /* arguments */
    bool (*run)(struct ft_call *call);
    double (*math)(double); /* for those that share their `run` */
    int part;               /* likewise */
};

/* By its name in any case. NULL: there is none. */
const struct ft_function *ft_function_find(struct ft_text name);

/* "longitude,latitude", with a comma or a blank. False: the text is no place. */
bool ft_place_read(struct ft_text text, struct geo_place *place);

#endif
