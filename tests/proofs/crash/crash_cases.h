/* crash_cases.h - the changes in whose middle the crash tests let processes die: every writing
 * command, in the states that make it take another path, and the housekeeper's steps. rig.h tells
 * how lines are written. */
#ifndef KVSTASH_TESTS_CRASH_CASES_H
#define KVSTASH_TESTS_CRASH_CASES_H

#include <stdbool.h>

struct crash_case {
    const char *before; /* lines that make the old state; NULL: nothing */
    const char *change; /* one line */
    const char *keys;   /* whose values the bystander looks at; NULL: "k" */
    bool steps;         /* several transactions: states between are right as well */
    bool flushes;       /* the bystander's keys may vanish with it */
};

/* The cases of a group (cases_<group>.c); an entry without a change ends them. */
#define CRASH_GROUPS(X)                                                                            \
    X(string)                                                                                      \
    X(bitmap)                                                                                      \
    X(generic)                                                                                     \
    X(pieces)                                                                                      \
    X(hash)                                                                                        \
    X(index)                                                                                       \
    X(housekeeper)                                                                                 \
    X(list)                                                                                        \
    X(set)                                                                                         \
    X(zset)                                                                                        \
    X(stream)                                                                                      \
    X(array)                                                                                       \
    X(series)                                                                                      \
    X(search)                                                                                      \
    X(hyperloglog)                                                                                 \
    X(bloom) X(sketches) X(vector) X(json) X(geo) X(sort) X(multi) X(pubsub) X(script) X(function)

#define CRASH_GROUP_DECLARE(group) extern const struct crash_case crash_cases_##group[];
CRASH_GROUPS(CRASH_GROUP_DECLARE)

unsigned crash_cases_count(void);
/* i is below the count. */
const struct crash_case *crash_case_at(unsigned i);

/* ---- words to write cases with ---- */

/* Old states that several groups begin with. */
#define KS "SET k small"
#define KL "SET k @bytes:x:300"
#define KB "SET k @bytes:x:20000"
#define KBB "SET k @bytes:x:5000000"
#define KI "SET k 41"
#define KX "SET k small PX 5000"
#define GONE "SET k small PX 5000; !clock 6000"
#define HS "HSET k @pairs:f:0:3"
#define HC "HSET k @pairs:f:0:300"
#define HF "HSET k @pairs:f:0:512"
#define HT "HSET k @pairs:f:0:2000"

/* A change of the key k; of the keys named; in several transactions; of so much that the
 * bystander's keys go too. */
#define ONE(old, line)                                                                             \
    {                                                                                              \
        .before = old, .change = line                                                              \
    }
#define KEYS(old, line, names)                                                                     \
    {                                                                                              \
        .before = old, .change = line, .keys = names                                               \
    }
#define STEPS(old, line, names)                                                                    \
    {                                                                                              \
        .before = old, .change = line, .keys = names, .steps = true                                \
    }
#define FLUSH(old, line, names)                                                                    \
    {                                                                                              \
        .before = old, .change = line, .keys = names, .flushes = true                              \
    }
#define END                                                                                        \
    {                                                                                              \
        .change = NULL                                                                             \
    }

#endif
