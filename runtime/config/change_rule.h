/* change_rule.h - parses the parameter change-stream: rules of the words STREAM DB PATTERN CLASSES
 * MAXLEN.
 *
 * runtime/exec/change_events.h acts on the rules.
 *
 * Process: all. Locks: none. Fails: a wrong rule is returned with its cause.
 */
#ifndef KVSTASH_CONFIG_CHANGE_RULE_H
#define KVSTASH_CONFIG_CHANGE_RULE_H

#include "runtime/config/param.h"

#define CHANGE_RULES_MAX 8u

struct change_rule {
    struct param_arg stream, pattern; /* point into the text that was read */
    unsigned db;
    uint32_t classes;    /* enum keyspace_class; not 0 */
    bool has_values;     /* the letter v */
    uint64_t max_length; /* entries */
};

struct change_rules {
    unsigned n;
    struct change_rule at[CHANGE_RULES_MAX];
};

/* The parameter's check. A rule that is repeated word for word counts once. */
param_check_fn change_rule_check;
/* Reads the text that change_rule_check has written, which must live as long as the rules. */
void change_rule_read(const char *text, struct change_rules *to);
/* Can a server with so many databases use that text? Otherwise `error` says why not. */
bool change_rule_fits(
    const char *text, unsigned databases, bool is_cluster, char error[PARAM_ERROR_MAX]);

#endif
