/* grisu.h - the digits that Redis writes for a double.
 *
 * Redis uses Grisu2. Its digits always read back as the same number, but for about one double in a
 * thousand they are not the fewest or the nearest, which real.h gives. That matters only where a
 * file has a double in the place of a user's text.
 *
 * Process: any. Locks: none. Source: Florian Loitsch, "Printing Floating-Point Numbers Quickly and
 * Accurately with Integers" (2010); checked against Redis 8.8.
 */
#ifndef KVSTASH_BASE_GRISU_H
#define KVSTASH_BASE_GRISU_H

#include "lib/base/real.h"

/* As real_write_short, with Grisu2's digits for all numbers that have no exponent there. */
size_t grisu_write(double v, char text[REAL_CHARS]);

#endif
