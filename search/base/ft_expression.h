/* ft_expression.h - the expressions of APPLY and FILTER.
 *
 *     @price * (1 - @discount) < 10 && startswith(lower(@name), "tea")
 *
 * From the weakest to the strongest: ||  &&  == !=  < <= > >=  + -  * / %  ^  and ! - in front.
 * Operands are numbers, strings in either kind of quotes, NULL, @property, $parameter, and calls
 * (ft_functions.h).
 *
 * Source: RediSearch's documentation of aggregations.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_EXPRESSION_H
#define KVSTASH_SEARCH_BASE_FT_EXPRESSION_H

#include "search/base/ft_args.h"
#include "search/base/ft_value.h"

#define FT_DEPTH_MAX 128u /* brackets and operators in one another, here and in queries */

struct ft_expression;

/* What the names in an expression mean. */
struct ft_scope {
    /* Gives the property's place in rows. False: the work has stopped. */
    bool (*resolve)(void *arg, struct ft_text name, uint32_t *slot);
    void *arg;
    struct ft_params params;
    /* A property that a row lacks is false beside && and ||, and makes a comparison false. Without
     * this, and anywhere else but in exists(), it is an error. */
    bool missing_is_false;
};

/* The result lies in the work's memory, and points into the text and the parameters. */
struct ft_expression *ft_expression_read(
    struct ft_text text, const struct ft_scope *scope, struct ft_work *w);
/* The result may point into the row, the expression and the work's memory. It is not FT_ABSENT. */
bool ft_expression_evaluate(const struct ft_expression *e, const struct ft_value *row,
    struct ft_value *result, struct ft_work *w);

#endif
