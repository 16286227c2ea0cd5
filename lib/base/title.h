/* title.h - what ps and top show of a process: its command line, overwritten, and its short name.
 *
 * Process: the first calls title_begin before it forks; each then titles itself. Fails: without
 * memory the command line stays.
 */
#ifndef KVSTASH_BASE_TITLE_H
#define KVSTASH_BASE_TITLE_H

/* Takes the place that arguments and environment have; both are copied, and argv's words stay
 * readable. */
void title_begin(int argc, char **argv);
/* name: of 15 letters at most, for top and ps -e. */
void title_set(const char *name, const char *title);

#endif
