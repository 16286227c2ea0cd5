/* rule.h - the macro RULE, by which the simulations in tests/play switch off one rule at a time.
 *
 * A simulation must then find the fault that the rule prevents. In every other program RULE(...) is
 * true, and costs nothing.
 */
#ifndef KVSTASH_TOPOLOGY_RULE_H
#define KVSTASH_TOPOLOGY_RULE_H

#include <stdbool.h>

enum rule {
    RULE_NONE,
#define RULE_ROW(name, play, text) RULE_##name,
#include "lib/topology/tbl_rules.h"
#undef RULE_ROW
    RULE_COUNT
};

#ifdef KVSTASH_PLAY
extern enum rule rule_left_out;
#define RULE(name) (rule_left_out != RULE_##name)
#else
#define RULE(name) true
#endif

#endif
