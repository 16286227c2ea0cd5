/* file_mode.h - sets the permissions of the files that our programs write.
 *
 * No file with data or secrets gets more than FILE_MODE, and no folder more than FILE_MODE_FOLDER:
 * the group may read them, so that a backup job needs no other right. The umask can take that away.
 * So can an operator, with chmod: a file that replaces or continues another one takes its mode.
 * Files that only the program itself needs have the mode 600.
 *
 * Process: any. Locks: none. Fails: returned, with errno.
 */
#ifndef KVSTASH_BASE_FILE_MODE_H
#define KVSTASH_BASE_FILE_MODE_H

#include <stdbool.h>
#include <sys/types.h>

#define FILE_MODE 0640
#define FILE_MODE_FOLDER 0750

/* The mode for a file that replaces or continues `name` in the directory (or AT_FDCWD): FILE_MODE,
 * less the group's right if that file lacks it. Follows a link. FILE_MODE if there is no file. */
mode_t file_mode_after(int dir, const char *name);
/* openat(2) with O_CREAT and O_CLOEXEC. A file that was there already is limited to `mode` too. */
int file_mode_create(int dir, const char *name, int flags, mode_t mode);
/* Takes all rights beyond `mode` from an open regular file. Does nothing where the system refuses
 * that: on a share that forces a mode, or for another user's file. */
void file_mode_limit(int fd, mode_t mode);
/* Gives a new file the mode of the operator's file that it replaces, within FILE_MODE and whatever
 * the umask is. A share may refuse that, which fails only if the new file allows more than the old. */
bool file_mode_copy(int fd, mode_t replaced);

#endif
