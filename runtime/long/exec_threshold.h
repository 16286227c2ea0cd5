/* exec_threshold.h - the sizes and times from which a command counts as long (exec_offload.h).
 *
 * Every threshold of long commands goes through EXEC_THRESHOLD. In a build with crash points, the
 * environment variable KVSTASH_TEST_LONG=N makes a command long from N elements on, and lowers the
 * other thresholds in proportion. So tests reach this code with small values. In other builds the
 * thresholds are constants.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_EXEC_EXEC_THRESHOLD_H
#define KVSTASH_EXEC_EXEC_THRESHOLD_H

#include <stdint.h>

/* Some 5 to 20 ms of most commands; the move to an offload worker and back takes less than one. */
#define EXEC_USUAL_ELEMENTS 10000u

#ifdef KVSTASH_CRASH_POINTS
extern uint64_t exec_threshold_elements;
#define EXEC_THRESHOLD(usual) ((uint32_t)(exec_threshold_elements * (usual) / EXEC_USUAL_ELEMENTS))
#else
#define EXEC_THRESHOLD(usual) (usual)
#endif

#define EXEC_LONG_ELEMENTS EXEC_THRESHOLD(EXEC_USUAL_ELEMENTS)
#define EXEC_LONG_MS EXEC_THRESHOLD(10) /* of processor time (exec_timer.h) */

#endif
