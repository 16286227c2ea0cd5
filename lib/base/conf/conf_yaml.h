/* conf_yaml.h - configuration files in YAML, read by libyaml into the entries of conf.h.
 *
 *     persistence:
 *       aof:
 *         enabled: true
 *
 * gives one entry with the group "persistence.aof" and the name "enabled". A sequence becomes words
 * with blanks between them. A key without a value, or with null or {}, gives an entry with the count 0.
 * The reader refuses a key that stands twice, a second document, anchors and aliases, because each of them
 * could hide a setting.
 *
 * Process: master, at the start and at SIGHUP. Locks: none. Fails: returned, with file and line.
 */
#ifndef KVSTASH_BASE_CONF_YAML_H
#define KVSTASH_BASE_CONF_YAML_H

#include "lib/base/conf/conf.h"

/* True if the file's name ends with .yaml or .yml, or if its text begins as only YAML does. */
bool conf_is_yaml(const char *file, const char *text, size_t n);

/* The same contract as conf_read_text. The unquoted words true, false, on and off, in any case,
 * become yes and no in an entry's text; its `written` has them as they stand. */
bool conf_yaml_read_text(const char *text, size_t n, const char *file, conf_entry_fn *fn, void *arg,
    char error[CONF_ERROR_MAX]);

#endif
