/* restore_receipts.h - lists the used --restore-from arguments inside a group's data.
 *
 * So a member with a new disk and the old arguments learns that its backup is not wanted any more.
 * Like the mark (restore_mark.h), the list is a library of functions, which files and streams carry
 * in order with the keys. The numbers stand in its comments. Clients do not see this library, and
 * no flush removes it.
 *
 * Process: any. Locks, clocks and files: none.
 */
#ifndef KVSTASH_FORMAT_RESTORE_RECEIPTS_H
#define KVSTASH_FORMAT_RESTORE_RECEIPTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RESTORE_RECEIPTS_NAME "kvstash_restore_receipts" /* files hold it, so it never changes */
#define RESTORE_RECEIPTS_MAX 16u                         /* each member may have another path */
#define RESTORE_RECEIPTS_TEXT 1088u                      /* bytes of the library, with a NUL */
/* An argument replaces no data of a group that has served for longer. */
#define RESTORE_WINDOW_S 60
/* Between the server and kvstash-cli restore-member: an exit status, and a variable. */
#define RESTORE_EXIT_NO_EFFECT 3
#define RESTORE_KEY_PASS_VARIABLE "KVSTASHCLI_KEY_PASS"

struct restore_receipt {
    uint64_t id;       /* random, never 0 */
    uint64_t argument; /* checksum of the argument's text, never 0 */
    uint64_t file;     /* checksum of its file; 0: the member had none */
};

/* All 0: the data have no receipts. */
struct restore_receipts {
    uint64_t history; /* the ID of the first receipt ever; every later backup states it */
    unsigned count;
    struct restore_receipt all[RESTORE_RECEIPTS_MAX]; /* the newest first */
};

/* Is this library a list of receipts? If not, or if it is damaged, *r is all 0. */
bool restore_receipts_read(struct restore_receipts *r, const char *code, size_t len);
/* Returns the length of the library's text. */
size_t restore_receipts_write(const struct restore_receipts *r, char code[RESTORE_RECEIPTS_TEXT]);
/* Puts a receipt in front, and drops an earlier one of its argument, or else the oldest of a full
 * list. Changes nothing if the list has its ID. */
void restore_receipts_add(struct restore_receipts *r, struct restore_receipt receipt);

#endif
