/* unsaved.h - files that cannot be written are told to the log once, not with each attempt.
 *
 * A sentinel whose disk is full or read-only goes on, and tries again and again. The log tells when
 * that begins, when the reason changes, every ten minutes, and when the file is written again.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_UNSAVED_H
#define KVSTASH_SENTINEL_UNSAVED_H

/* The file cannot be written; error: of errno. */
void unsaved_report(const char *path, int error);
/* It has been written. */
void unsaved_end(const char *path);

#endif
