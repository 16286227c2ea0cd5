/* training.h - the commands of typical applications, for the profile of the tuned build.
 *
 * The compiler takes a branch that the training never took for a rare one. Single commands on fixed
 * keys miss most of what applications do: scripts on undeclared keys, keys that come and go,
 * transactions, blocked clients, subscribers.
 */
#ifndef KVSTASH_TESTS_BENCH_TRAINING_H
#define KVSTASH_TESTS_BENCH_TRAINING_H

#include "runtime/server/engine.h"

/* Runs so many jobs through each application. Exits with a message at an error reply. */
void training_run(struct engine *e, unsigned jobs);

#endif
