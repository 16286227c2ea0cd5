/* config_read.h - reads and reloads the configuration file, which has redis-sentinel's format with
 * additions.
 *
 * Lines may come in any order: global settings are applied first, then the groups, then their
 * options. An error message shows the wrong line and its usage. directive.h has the directives.
 *
 * Process: sentinel, at its start and in config_read_changes. Fails: returned, as one text.
 */
#ifndef KVSTASH_SENTINEL_FRONT_CONFIG_READ_H
#define KVSTASH_SENTINEL_FRONT_CONFIG_READ_H

#include "sentinel/sentinel.h"

#define CONFIG_READ_WHY (PATH_MAX + 2048)

/* argv: the arguments after the file's name on the command line, "--port 26380 --sentinel monitor
 * ..."; they count as the file's last lines. */
bool config_read_settings(
    struct sentinel *s, const char *file, char *const *argv, char why[CONFIG_READ_WHY]);
/* If the server that started this sentinel has rewritten its file, applies the lines that need no
 * restart: passwords, TLS files, the group's members, loglevel, protected-mode, and node settings
 * (node_settings.h); with `group` also addresses and ports. Failures are logged. If the new
 * addresses cannot be used, the process exits, and the server starts it again. */
void config_read_changes(struct sentinel *s);

#endif
