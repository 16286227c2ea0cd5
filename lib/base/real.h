/* real.h - floating-point numbers as text: in the one form that replies, scores and the log share, and as
 * clients write them.
 *
 * Process: any. Locks: none. Format: "%.17g", which reads back as the same number; Redis 7.0.15's
 * string2d (util.c) for what it takes.
 */
#ifndef KVSTASH_BASE_REAL_H
#define KVSTASH_BASE_REAL_H

#include <stdbool.h>
#include <stddef.h>

#define REAL_CHARS 32u /* room for any number's text */

/* The text of a number (no NUL behind it); -0 has its sign, infinities are inf and -inf. Returns how many
 * characters. */
size_t real_write(double v, char text[REAL_CHARS]);
/* The same as Redis writes a score into a listpack: whole numbers up to 2^62 with all their digits, and no -0. */
size_t real_write_packed(double v, char text[REAL_CHARS]);
/* The fewest digits that read back as the same number, in the form of Redis 7.2 and later: 0.1, 1e-7,
 * 99999999999999990000000. Source: the replies of redis-server 8.0. */
size_t real_write_short(double v, char text[REAL_CHARS]);
/* The fewest digits that read back as v, which is finite and above 0, without zeros at their end; *power:
 * of ten, of the first one. Returns how many. */
#define REAL_DIGITS 18u
int real_digits(double v, char digits[REAL_DIGITS], int *power);
/* Lays out n such digits as real_write_short does. */
size_t real_write_digits(
    bool is_negative, const char *digits, int n, int power, char text[REAL_CHARS]);
/* As "%.*f" writes a number whose size is below REAL_FIXED_MAX, with 0 to REAL_PLACES_MAX digits behind the point. */
#define REAL_FIXED_MAX 1e13
#define REAL_PLACES_MAX 17u
size_t real_write_fixed(double v, unsigned places, char text[REAL_CHARS]);
/* True if the bytes are a number, whole, and neither NaN nor too large or small for one. */
bool real_read(const char *bytes, size_t n, double *v);
/* The ends of ranges are read more loosely: blanks may stand in front, what is too large is infinite,
 * nothing at all is 0, and the text ends at a NUL. */
bool real_read_loosely(const char *bytes, size_t n, double *v);

#endif
