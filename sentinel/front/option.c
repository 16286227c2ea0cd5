/* option.c - see option.h. */
#include "sentinel/front/option.h"

#include <string.h>
#include <strings.h>

#include "lib/base/decimal.h"
#include "sentinel/need.h"

static const struct option options[] = {
    {"down-after-milliseconds", OPTION_NUMBER, offsetof(struct group, down_after_ms), 1},
    {"failover-timeout", OPTION_NUMBER, offsetof(struct group, failover_timeout_ms), 1},
    {"parallel-syncs", OPTION_NUMBER, offsetof(struct group, parallel_syncs), 1},
    {"quorum", OPTION_NUMBER, offsetof(struct group, quorum), 1},
    {"master-reboot-down-after-period", OPTION_NUMBER, offsetof(struct group, reboot_after_ms), 0},
    {"primary-reboot-down-after-period", OPTION_NUMBER, offsetof(struct group, reboot_after_ms), 0},
    {"auth-pass", OPTION_TEXT, offsetof(struct group, auth_pass), 0},
    {"auth-user", OPTION_TEXT, offsetof(struct group, auth_user), 0},
    {"notification-script", OPTION_SCRIPT, offsetof(struct group, notification_script), 0},
    {"client-reconfig-script", OPTION_SCRIPT, offsetof(struct group, reconfig_script), 0},
};

const struct option *
option_find(const char *name)
{
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (strcasecmp(options[i].name, name) == 0)
            return &options[i];
    return NULL;
}

bool
option_set(struct group *g, const struct option *o, const char *value)
{
    char *place = (char *)g + o->offset;
    int64_t number;
    if (o->kind != OPTION_NUMBER) {
        need_replace((char **)(void *)place, value);
        return true;
    }
    if (!decimal_read(value, strlen(value), &number) || number < o->least || number > INT32_MAX)
        return false;
    memcpy(place, &number, sizeof number);
    return true;
}
