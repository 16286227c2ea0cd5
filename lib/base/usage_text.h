/* usage_text.h - prints the text of --help so that it fits the terminal.
 *
 * In a pipe or a file each option stays on one line, where grep and scripts find it whole.
 */
#ifndef KVSTASH_BASE_USAGE_TEXT_H
#define KVSTASH_BASE_USAGE_TEXT_H

#include <stdio.h>

/* Prints whole lines of ASCII, as fprintf does. If `to` is a terminal, a line that is too wide
 * continues below its last column, which begins after two spaces. Prints nothing without memory. */
void usage_text_print(FILE *to, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
