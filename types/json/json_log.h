/* json_log.h - what JSON writes give to the log and to replicas.
 *
 * Most writes are logged as they were sent. A write that release 0.4.0 would run differently
 * (lib/json/json_legacy.h) is logged as one command for each place that it changes, with a path of
 * plain names and indexes, which every version reads alike:
 *
 *     JSON.ARRAPPEND k $.l[?(@.s=~"^a")].tags 1    ->    JSON.ARRAPPEND k $["l"][7]["tags"] 1
 *                                                        JSON.ARRAPPEND k $["l"][2]["tags"] 1
 *
 * Commands change their places from the last one in the document to the first, so a change leaves
 * the paths of the remaining places as they are:
 *
 *     json_log_begin(j);
 *     for (each place)
 *         json_log_locate(j, place);    change it;    json_log_command(j, "JSON.SET", 1, &value);
 *     json_log_end(j);
 *
 * If these commands would be very many, or longer than the document, the log gets the document.
 * For a write that is logged as it was sent, all these functions do nothing.
 *
 * The commands wait in private memory until json_log_end, because a long write changes a copy of
 * the document and begins its transaction only afterwards (runtime/long/stored.h).
 *
 * Process: all that run commands. Locks: the key's. Fails: tx->want, which json_log_end reports.
 */
#ifndef KVSTASH_TYPES_JSON_JSON_LOG_H
#define KVSTASH_TYPES_JSON_JSON_LOG_H

#include "types/json/json_call.h"

/* Must the write be logged otherwise than it was sent, as far as it has run? */
bool json_log_is_rewritten(const struct json_call *j);
/* Call it after the path has been matched, and before the first change of the document. */
void json_log_begin(struct json_call *j);
/* Notes the path of a match, before its change. NULL stands for the root. */
void json_log_locate(struct json_call *j, const struct json_place *place);
/* Appends the name of a new member to that path. */
void json_log_locate_member(struct json_call *j, const char *name, size_t len);
/* Logs a command with the key, that path, and n further words. */
void json_log_command(
    struct json_call *j, const char *command, int n, const struct shm_effect_arg *words);
/* Logs a whole command of n words, in order with those. */
void json_log_defer(struct json_call *j, size_t n, const struct shm_effect_arg *words);
/* Call it after the command's last change, and after stored_changed. False: tx->want. */
bool json_log_end(struct json_call *j);

/* Logs JSON.SET or JSON.MERGE with this value and without options, if it has changed something and
 * is not logged yet. The options have had their effect, so no reader needs them. */
void json_log_value(struct cmd *c, const char *text, size_t n);

/* The arguments of the request from number i on, as words for json_log_command. */
static inline const struct shm_effect_arg *
json_log_words(const struct cmd *c, int i)
{
    return (const struct shm_effect_arg *)(const void *)(c->argv + i);
}

#endif
