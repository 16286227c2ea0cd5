/* time_text.h - parses and formats dates and times for people.
 *
 * Process: any; the local zone is that of TZ or the machine. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_BASE_TIME_TEXT_H
#define KVSTASH_BASE_TIME_TEXT_H

#include <stdint.h>

#define TIME_TEXT_MAX 32u

enum time_text_result {
    TIME_TEXT_EXACT,   /* the text names its zone, or needs none */
    TIME_TEXT_LOCAL,   /* it has no zone, and was read as local time */
    TIME_TEXT_UNCLEAR, /* it has no zone, and daylight saving time skips or repeats it */
    TIME_TEXT_BAD,
};

/* Reads seconds since 1970 (also with "@" in front), ISO 8601 (2026-12-26T14:05:00+01:00; a blank
 * for the T; without seconds, time or zone; the basic form 20261226T140500Z), or the time of a line
 * in the server's log (26 Dec 2026 14:05:00.123). Drops a fraction of a second. *second is set with
 * EXACT and LOCAL. */
enum time_text_result time_text_read(const char *text, int64_t *second);

/* 2026-12-26T13:05:00Z. Returns `text`. */
const char *time_text_utc(int64_t second, char text[TIME_TEXT_MAX]);
/* The local zone at that time: "CET, +0100". Returns `text`. */
const char *time_text_zone(int64_t second, char text[TIME_TEXT_MAX]);

#endif
