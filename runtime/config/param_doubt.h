/* param_doubt.h - warns about values that are valid, but probably not what their author meant.
 *
 * Earlier releases served with such values, so they cause a warning and not an error. Files,
 * variables, options and CONFIG SET all use these checks.
 *
 * Process: all. Locks: none. Fails: never.
 */
#ifndef KVSTASH_CONFIG_PARAM_DOUBT_H
#define KVSTASH_CONFIG_PARAM_DOUBT_H

#include <stdbool.h>
#include <stddef.h>

/* Checks `len` bytes that param_parse_text has accepted for the parameter `id`. Returns NULL, or a
 * static warning to print after the parameter's name. The warning never quotes the value. */
const char *param_doubt(int id, const char *text, size_t len);

/* The same for any text, such as the rules of a user: does it contain ${NAME} or the like? */
const char *param_doubt_placeholder(const char *text);

struct config_sh;
/* Returns NULL, or a whole static warning if maxclients-reserved takes all places. Valkey accepts
 * that too, so that the two parameters can be set in any order. */
const char *param_doubt_reserved(const struct config_sh *values);

/* Describes the remaining effect of a parameter with PARAM_IDLE, in static text. NULL: none. */
const char *param_partial_effect(int id);
/* The whole warning for such a parameter with this value, cut to `size` bytes. */
#define PARAM_IDLE_WARNING_MAX 1536
void param_idle_warning(int id, const char *value, char *text, size_t size);

/* Did an earlier release start with any value of this parameter, because it ignored it? Then an
 * invalid value in the configuration is skipped with a warning. CONFIG SET still refuses it. */
bool param_was_ignored(int id);

#endif
