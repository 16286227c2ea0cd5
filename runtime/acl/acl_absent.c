/* acl_absent.c - see acl_absent.h. */
#include "runtime/acl/acl_absent.h"

#include <string.h>
#include <strings.h>

#include "runtime/acl/acl_commands.h"

static const struct {
    const char *category; /* once kv-stash has it, the row no longer counts; NULL: there is none */
    const char *names;    /* with blanks between; "ts.*" stands for all that begin with "ts." */
} absent[] = {
    {NULL, "ft.* _ft.* search.*"},
    {"array",
        "@array arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen "
        "armget armset arnext arop arring arscan arseek arset"},
    {NULL, "timeseries.* ts.read"},
    {NULL, "hotkeys hotkeys|* trimslots cluster|syncslots"},
    {NULL, "himport himport|* backup backup|* bless bless|*"},
    {NULL,
        "saddex sexpire spexpire sexpireat spexpireat sttl spttl sexpiretime spexpiretime "
        "spersist"},
    {NULL, "clusterscan cluster|flushslot client|import-source config|info"},
    {NULL, "acl|digest acl|setrole acl|getrole acl|delrole acl|roles"},
    {"pathhash", "@pathhash ph*"},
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
acl_absent_has(const char *name, size_t len)
{
    for (size_t i = 0; i < sizeof absent / sizeof absent[0]; i++) {
        const char *category = absent[i].category;
        if (is_among(absent[i].names, name, len))
            return is_word(name, len) &&
                !(category && acl_category_find(category, strlen(category)));
    }
    return false;
}
