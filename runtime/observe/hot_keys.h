/* hot_keys.h - samples the keys of requests, to find those that clients use most.
 *
 * A worker notes one request after a random distance from the last, so that no pattern of requests
 * hides a key. The distance follows the worker's load: a busy worker notes some HOT_KEYS_A_SECOND,
 * whatever its clients send, and a quiet one every request. Other requests cost one subtraction per
 * batch.
 *
 * While HOTKEYS runs (key_costs.h), the sample is taken after a request instead of before it, when
 * its cost is known. The same samples then serve HOTKEYS and the status page.
 *
 * Process: a worker writes its own ring (class S); anybody reads. Locks: none. Crash: a sample is
 * whole before it counts.
 */
#ifndef KVSTASH_OBSERVE_HOT_KEYS_H
#define KVSTASH_OBSERVE_HOT_KEYS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/rand.h"
#include "lib/resp/resp_parse.h"

#define HOT_KEYS_RING 512u
#define HOT_KEYS_A_SECOND 500u
#define HOT_KEYS_NAME_MAX 112u

struct hot_key_sh {
    uint32_t requests; /* that it stands for */
    uint32_t len;      /* of the whole key, of which name has the beginning */
    uint32_t db;
    uint32_t hash; /* of a key that is longer than name; else 0 */
    char name[HOT_KEYS_NAME_MAX];
};

struct hot_keys_sh {
    /* samples since the region was made; modulo HOT_KEYS_RING their places */
    _Atomic uint64_t noted;
    struct hot_key_sh ring[HOT_KEYS_RING];
};

struct cmd;
struct engine;
struct session;

/* A worker's own. Zeroed at the start. */
struct hot_keys {
    int64_t before; /* requests that come before the next one to be noted */
    uint32_t stands_for;
    struct rand rand;
};

void hot_keys_note(struct hot_keys *h, const struct engine *e, const struct session *s,
    const struct resp_request *requests, int n);

/* Counts one client's requests, before they run. */
static inline void
hot_keys_count(struct hot_keys *h, const struct engine *e, const struct session *s,
    const struct resp_request *requests, int n)
{
    h->before -= n;
    if (__builtin_expect(h->before < 0, 0))
        hot_keys_note(h, e, s, requests, n);
}

/* A command has run during the run of HOTKEYS with this number, and has cost so much. Returns how
 * many commands it stands for; 0: it is no sample. */
uint32_t hot_keys_count_measured(const struct cmd *c, uint64_t run, uint64_t ns, size_t bytes);

/* Copies sample number `at` of a worker's. False: it is not there any more. */
bool hot_keys_read(const struct engine *e, unsigned worker, uint64_t at, struct hot_key_sh *k);
/* How many samples the worker has noted. */
uint64_t hot_keys_noted(const struct engine *e, unsigned worker);

#endif
