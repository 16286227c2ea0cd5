/* frame.h - up to 256 samples in few bytes, without loss: how time series lie in the region.
 *
 * Most measurements are decimals, whose doubles have no zeros to leave out. So a frame keeps 21.37
 * as the whole number 2137 with the scale 2. A correction is added to the bits of 2137 / 10^2: it
 * is 0 here, 1 for 0.1 + 0.2, and large for NaN. So every double comes back exactly.
 *
 *   frame    scale:4 | column of times | column of numbers | column of corrections
 *            scale 14: the numbers are the doubles' bits, and there are no corrections
 *            scale 15: the samples follow as they are, from the second byte on
 *   column   by steps:1 | first | center | unit | a group for each 16 further elements
 *   group    k + 1 : 6, or 0 if its residuals are all 0 | a Rice code for each residual
 *
 * An element, or its step from the one before, is center + unit * residual, modulo 2^64. With unit
 * 0 there are no groups. Signed numbers have their sign in the lowest bit. A Rice code is
 * residual >> k as so many zeros and a one, then the lowest k bits. Eight zeros say that the
 * residual follows as a number. A number is its length:7 and so many bits. Bits lie as in bits.h.
 *
 * This format is part of the region's, and outlives upgrades.
 *
 * Source: R. F. Rice, "Some practical universal noiseless coding techniques", 1979; decimals as in
 * A. Afroozeh et al., "ALP: adaptive lossless floating-point compression", SIGMOD 2024.
 */
#ifndef KVSTASH_TYPES_FRAME_H
#define KVSTASH_TYPES_FRAME_H

#include <stdbool.h>
#include <stddef.h>

#include "types/series/sample.h"

#define FRAME_SAMPLES 256u
#define FRAME_BYTES_MAX 7720u /* what frame_write may touch; frame.c asserts it */

/* Encodes n samples, 1 to FRAME_SAMPLES; `plain`: without compression. Returns the frame's size. */
size_t frame_write(uint8_t to[FRAME_BYTES_MAX], const struct sample *from, unsigned n, bool plain);
/* Decodes a frame of n samples, and reads nothing behind its `size` bytes. False: it is damaged. */
bool frame_read(const uint8_t *from, size_t size, struct sample *to, unsigned n);

#endif
