/* read.h - the configuration file of a redis-sentinel, and what kvstash-sentinel adds to it.
 *
 * Lines may stand in any order: global settings are taken first, then the groups, then what is said
 * of them. A mistake is told with its line, and with how that line is to be written.
 * directive.h has the directives.
 *
 * Process: sentinel, at its start. Fails: returned, as one text.
 */
#ifndef KVSTASH_SENTINEL_FRONT_CONFIG_READ_H
#define KVSTASH_SENTINEL_FRONT_CONFIG_READ_H

#include "sentinel/sentinel.h"

#define CONFIG_READ_WHY (PATH_MAX + 2048)

/* argv: words behind the file's name on the command line, "--port 26380 --sentinel monitor ...";
 * they count as the file's last lines. */
bool config_read_settings(struct sentinel *s, const char *file, char *const *argv, char why[CONFIG_READ_WHY]);
/* If the server that started this sentinel has written its file again, takes the lines that need no
 * restart: passwords, TLS files, the group's members, loglevel, protected-mode, and facts
 * (facts.h); with `group` also addresses and ports. Failures are logged. If the new addresses cannot
 * be used, the process exits, and the server starts it again. */
void config_read_changes(struct sentinel *s);

#endif
