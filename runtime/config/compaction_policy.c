/* compaction_policy.c - reads the rules of ts-compaction-policy (see compaction_policy.h). */
#include "runtime/config/compaction_policy.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Each reader moves *at past what it has read. */

static const char *
read_aggregator(const char **at)
{
    static const char *const names[] = {"MIN", "MAX", "SUM", "AVG", "COUNT", "FIRST", "LAST",
        "RANGE", "STD.P", "STD.S", "VAR.P", "VAR.S", "TWA", "COUNTNAN", "COUNTALL"};
    const char *name = *at;
    const size_t len = strcspn(name, ":;");
    *at += len;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strlen(names[i]) == len && strncasecmp(names[i], name, len) == 0)
            return names[i];
    return NULL;
}

/* A colon and a time. */
static bool
read_time(const char **at, int64_t *ms)
{
    static const char units[] = "msMhd";
    static const int64_t unit_ms[] = {1, 1000, 60000, 3600000, 86400000};
    char *end;
    if (**at != ':' || !isdigit((unsigned char)(*at)[1]))
        return false;
    errno = 0;
    *ms = strtoll(*at + 1, &end, 10);
    const char *unit = *end ? strchr(units, *end) : NULL;
    *at = unit ? end + 1 : end;
    if (!unit)
        return *ms == 0;
    return errno == 0 && !__builtin_mul_overflow(*ms, unit_ms[unit - units], ms);
}

static const char *
read_rule(const char **at, struct compaction_rule *rule)
{
    *rule = (struct compaction_rule){.aggregator = read_aggregator(at)};
    if (!rule->aggregator)
        return "each rule must begin with an aggregator, such as avg, sum, min or max";
    if (!read_time(at, &rule->bucket_ms) || !read_time(at, &rule->retention_ms) ||
        (**at == ':' && !read_time(at, &rule->align_ms)) || (**at != ';' && **at != '\0'))
        return "write each rule as aggregator:bucket:retention[:alignment], such as avg:1M:7d; the "
               "units are m (milliseconds), s, M (minutes), h and d";
    return rule->bucket_ms > 0 ? NULL : "the bucket of a rule must be longer than 0";
}

const char *
compaction_policy_read(const char *text, struct compaction_policy *policy)
{
    policy->count = 0;
    for (const char *at = text + strspn(text, ";"); *at; at += strspn(at, ";")) {
        if (policy->count == COMPACTION_RULES_MAX)
            return "a policy can have at most 32 rules";
        const char *error = read_rule(&at, &policy->rules[policy->count++]);
        if (error)
            return error;
    }
    return NULL;
}

const char *
compaction_policy_check(int argc, const struct param_arg *argv, struct param_value *v)
{
    struct compaction_policy policy;
    if (argc != 1 || argv->len >= PARAM_TEXT_MAX || memchr(argv->data, '\0', argv->len))
        return "a policy must be one text of at most 1023 bytes";
    memcpy(v->text, argv->data, argv->len);
    v->text[argv->len] = '\0';
    return compaction_policy_read(v->text, &policy);
}
