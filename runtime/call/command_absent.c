/* command_absent.c - see command_absent.h. */
#include "runtime/call/command_absent.h"

#include <string.h>
#include <strings.h>

const struct command_absent commands_absent[] = {
    {"cluster", "cluster|syncslots trimslots", ""},
    {"hashes", "himport", "himport|*"},
    {"keys", "bless", "bless|*"},
    {"path hashes", "", "@pathhash ph*"},
    {"search",
        "ft.add ft.debug ft.del ft.get ft.mget ft.safeadd ft.setpayload ft.synadd "
        "ft._dropifx ft._restoreifnx _ft.debug",
        "ft.* _ft.* search.*"},
    {"server", "backup client|import-source config|info", "backup|*"},
    {"time series", "ts.read", "timeseries.*"},
    {"users", "acl|delrole acl|digest acl|getrole acl|roles acl|setrole", ""},
    {0},
};

static bool
is_among(const char *names, const char *name, size_t len)
{
    for (const char *at = names; *at; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");
        bool is_prefix = at[n - 1] == '*';
        if ((is_prefix ? len >= n : len == n) && strncasecmp(at, name, n - is_prefix) == 0)
            return true;
        at += n;
    }
    return false;
}

bool
command_absent_is(const char *name, size_t len)
{
    for (const struct command_absent *row = commands_absent; row->area; row++)
        if (is_among(row->names, name, len))
            return true;
    return false;
}

/* Rules are stored and saved as text, in which a blank or a bracket would begin another rule. */
static bool
is_word(const char *name, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (name[i] <= ' ' || name[i] > '~' || strchr("()\"'\\", name[i]))
            return false;
    return true;
}

bool
command_absent_is_rule(const char *name, size_t len)
{
    for (const struct command_absent *row = commands_absent; row->area; row++)
        if (is_among(row->rules, name, len))
            return is_word(name, len);
    return command_absent_is(name, len);
}
