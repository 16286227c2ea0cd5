/* stats.h - what each command costs: calls, time, refusals, failures, a histogram; and errors by their code.
 *
 * Every worker slot has its own numbers in the region, written by its owner alone (class S) and summed by whoever is
 * asked. They stay when a slot passes on. A reset raises one generation: numbers of an older generation count as zero, and
 * their owner clears them before it adds to them.
 *
 * Time is measured by stamps between commands, not around each: a run of the same cheap command in one batch shares its
 * time equally (measured: a stamp is 13 ns, a GET in a pipeline 140 ns). A command that is not cheap, met a lock that
 * was taken, or moved much data has its own stamps.
 *
 * Process: workers. Locks: none. Crash: a number may miss what its owner had not yet added.
 */
#ifndef KVSTASH_SERVER_STATS_H
#define KVSTASH_SERVER_STATS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/call/command_row.h"

#define STATS_ROWS 700u
#define STATS_BUCKETS 116u /* four for each power of two of nanoseconds, from 64 ns to 30 s */
#define STATS_ERRORS 128u  /* different codes; the last one is OTHER, and counts all further ones */
#define STATS_CODE_MAX 32u
#define STATS_WAITS 32u /* places for the rows of tbl_waits.h */

struct stats_row_sh {
    _Atomic uint64_t calls, ns, rejected, failed;
};

struct stats_error_sh {
    char code[STATS_CODE_MAX]; /* written once, before count is first raised */
    _Atomic uint64_t count;
};

struct stats_wait_sh {
    _Atomic uint64_t count, ns;
};

struct stats_sh {
    _Atomic uint64_t generation;
    struct stats_row_sh row[STATS_ROWS];
    struct stats_error_sh error[STATS_ERRORS];
    struct stats_wait_sh wait[STATS_WAITS];
    _Atomic uint64_t bucket[STATS_ROWS][STATS_BUCKETS];
};
/* A larger control page can take another extent, and a full region of a release then holds 2 MB less. */
_Static_assert(sizeof(struct stats_sh) <= 680968, "the statistics take no more than in the releases");

/* ---- rows by number --------------------------------------------------------------------------------------------------- */

/* Commands and subcommands, all rows of the table, have numbers that are the same in every process. */
unsigned stats_count(void);
const struct command_row *stats_row(unsigned id);
unsigned stats_id(const struct command_row *row);
/* Is one run of the command like another, and short? */
bool stats_is_cheap(const struct command_row *row);

/* ---- writing: the slot's owner ------------------------------------------------------------------------------------------ */

struct engine;
/* Clears the slot's numbers if a reset came since. */
void stats_refresh(struct engine *e);
/* n calls that took ns together. */
void stats_calls(struct engine *e, unsigned id, uint64_t n, uint64_t ns, bool histogram);
/* A call that was counted when it began to wait has its answer: it took ns more, and all_ns together. */
void stats_waited(struct engine *e, unsigned id, uint64_t ns, uint64_t all_ns, bool histogram);
void stats_rejected(struct engine *e, unsigned id);
void stats_failed(struct engine *e, unsigned id);
/* An error reply of n bytes, from behind its '-'. It counts as ERR unless its first word is a code
 * in capitals. A script's reply may have any word as its code, as in Redis. */
void stats_error(struct engine *e, const char *text, size_t n, bool of_script);
/* Adds requests and time to an enum wait_event. */
void stats_wait_add(struct engine *e, unsigned event, uint64_t count, uint64_t ns);

/* ---- reading: anybody ------------------------------------------------------------------------------------------------------ */

struct stats_sum {
    uint64_t calls, ns, rejected, failed;
};
struct stats_sum stats_sum(const struct engine *e, unsigned id);
/* The histogram; returns how many calls are in it. */
uint64_t stats_histogram(const struct engine *e, unsigned id, uint64_t bucket[STATS_BUCKETS]);
/* The same over all commands. */
uint64_t stats_histogram_of_all(const struct engine *e, uint64_t bucket[STATS_BUCKETS]);
/* The time below which so many percent of the calls stayed. */
uint64_t stats_percentile_ns(const uint64_t bucket[STATS_BUCKETS], uint64_t calls, double percent);
/* The largest time in ns that falls into a bucket. */
uint64_t stats_bucket_top(unsigned bucket);
/* All errors, by code: fills at most STATS_ERRORS, returns how many. */
struct stats_errors {
    char code[STATS_CODE_MAX];
    uint64_t count;
};
unsigned stats_errors(const struct engine *e, struct stats_errors out[STATS_ERRORS]);
/* The requests that have waited for an enum wait_event, and their time together. */
struct stats_wait {
    uint64_t count, ns;
};
struct stats_wait stats_wait_sum(const struct engine *e, unsigned event);
/* Everything begins at zero again. */
void stats_reset(struct engine *e);

#endif
