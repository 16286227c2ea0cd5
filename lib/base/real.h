/* real.h - converts between doubles and text. It writes the one form that replies, scores and the
 * log share, and reads what clients send.
 *
 * Process: any. Locks: none. Format: "%.17g", which reads back as the same number; Redis 7.0.15's
 * string2d (util.c) for what it accepts.
 */
#ifndef KVSTASH_BASE_REAL_H
#define KVSTASH_BASE_REAL_H

#include <stdbool.h>
#include <stddef.h>

#define REAL_CHARS 32u /* room for any number's text */

/* Writes a number without a NUL; -0 has its sign, infinities are inf and -inf. Returns the
 * length. */
size_t real_write(double v, char text[REAL_CHARS]);
/* The same as Redis writes a score into a listpack: whole numbers up to 2^62 with all their digits,
 * and no -0. */
size_t real_write_packed(double v, char text[REAL_CHARS]);
/* The fewest digits that read back as the same number, in the form of Redis 7.2 and later: 0.1, 1e-7,
 * 99999999999999990000000. Source: the replies of redis-server 8.0. */
size_t real_write_short(double v, char text[REAL_CHARS]);
/* Writes the fewest digits that read back as v, which is finite and above 0, without trailing
 * zeros. *power is the power of ten of the first digit. Returns their number. */
#define REAL_DIGITS 18u
int real_digits(double v, char digits[REAL_DIGITS], int *power);
/* Lays out n such digits as real_write_short does. */
size_t real_write_digits(
    bool is_negative, const char *digits, int n, int power, char text[REAL_CHARS]);
/* Writes a number whose size is below REAL_FIXED_MAX as "%.*f" does, with 0 to REAL_PLACES_MAX
 * digits after the point. */
#define REAL_FIXED_MAX 1e13
#define REAL_PLACES_MAX 17u
size_t real_write_fixed(double v, unsigned places, char text[REAL_CHARS]);
/* True if all the bytes form one number that is neither NaN nor too large or small for a double. */
bool real_read(const char *bytes, size_t n, double *v);
/* Reads the bound of a range, more loosely: blanks may precede it, too large a number is infinite,
 * an empty text is 0, and the text ends at a NUL. */
bool real_read_loosely(const char *bytes, size_t n, double *v);

#endif
