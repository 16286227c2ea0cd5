/* test_record.h - records crashes in a file that a test shares with every process that it starts.
 *
 * The server replaces a crashed process and keeps its clients, so a test may not notice a crash.
 * Logs are not enough: tests redirect them, and nobody logs the death of a helper process. So each
 * program maps the file that KVTEST_RECORD names, before main. Children inherit the mapping and
 * write to it without a system call, also when sealed. Without the variable nothing happens.
 * Only checking builds read the variable: those with --enable-debug or --enable-crash-points.
 *
 * The file is an array of 256-byte lines, padded with zeros. The first has the test's seed as text
 * and ends with a 64-bit counter. Each further line is empty or "PID NAME: CAUSE\n", one per crash.
 * tests/lib/crashes.py and scripts/record create and read it.
 *
 * Process: all. Locks: none. Crash: a line may be incomplete, and still counts.
 */
#ifndef KVSTASH_BASE_TEST_RECORD_H
#define KVSTASH_BASE_TEST_RECORD_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Record a crash of this process, or of another one. The texts are copied, and cut to fit.
 * info may be NULL. All three are async-signal-safe. */
void test_record_signal(int number, const siginfo_t *info);
void test_record_assertion(const char *text);
void test_record_crash(pid_t pid, const char *name, const char *cause);
/* Declares, in a test in C, that this process may crash with a cause that contains the text. The
 * text is not copied. */
void test_record_expect(const char *text);

/* The test's seed. 0 without a record, and in builds without --enable-debug: the caller then
 * takes its randomness from the kernel. Do not derive ids or secrets from it. */
uint64_t test_record_seed(void);
/* Stores the next number of a sequence that the seed decides. No two calls in one test get the
 * same number, in whichever process. False, and nothing is stored, if there is no seed. */
bool test_record_draw(uint64_t *number);

/* A worker moves a client to a random worker before one in so many reads, as KVTEST_MOVES says. 0:
 * never, as in all builds without --enable-debug. */
#ifdef KVSTASH_DEBUG
unsigned test_record_moves(void);
#else
#define test_record_moves() 0u
#endif

#endif
