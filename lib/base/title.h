/* title.h - sets the command line and the short name that ps and top show for a process.
 *
 * Process: the first one calls title_begin before it forks; then each sets its own title. Fails:
 * without memory the command line stays.
 */
#ifndef KVSTASH_BASE_TITLE_H
#define KVSTASH_BASE_TITLE_H

/* Takes over the memory of the arguments and the environment. It copies both, so argv stays
 * valid. */
void title_begin(int argc, char **argv);
/* Overwrites a secret in the command line that ps shows. `secret` is the end of an argument, or all
 * of it, and stays valid. Any other text, or NULL, has no effect. */
void title_hide(const char *secret);
/* name: of 15 letters at most, for top and ps -e. */
void title_set(const char *name, const char *title);

#endif
