/* unsaved.h - logs failures to write a file, without repeating the message for each attempt.
 *
 * A sentinel whose disk is full or read-only keeps running, and retries. It logs the first failure,
 * a change of the reason, a reminder every ten minutes, and the next success.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_UNSAVED_H
#define KVSTASH_SENTINEL_UNSAVED_H

/* Reports a failed write. error: its errno. */
void unsaved_report(const char *path, int error);
/* Reports a successful write. */
void unsaved_end(const char *path);

#endif
