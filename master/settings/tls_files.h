/* tls_files.h - reads and checks the files that the tls- parameters name.
 *
 * Process: master, which alone may open files. Locks: none. Fails: returned, as one sentence that
 * names parameter, file and reason.
 */
#ifndef KVSTASH_MASTER_TLS_FILES_H
#define KVSTASH_MASTER_TLS_FILES_H

#include <time.h>

#include "lib/base/tls/tls_context.h"
#include "runtime/config/config.h"

#define TLS_SENTENCE_MAX 1280

struct tls_trouble {
    int id; /* enum param_id of the parameter at fault */
    char text[TLS_SENTENCE_MAX];
};

/* When certificates expire. */
struct tls_ends {
    time_t own;    /* the server's; after that clients refuse it */
    time_t others; /* the earliest of its chain, which clients may not need */
};

/* Reads all files, and builds a context from them to check that they are usable. in_force: the
 * material that they would replace; NULL: none. False: `trouble` has the reason. */
bool tls_files_read(struct tls_material *m, const struct config_sh *c,
    const struct tls_material *in_force, struct tls_ends *ends, struct tls_trouble *trouble);

/* The same in two steps, for tls-auto-reload-interval. The first only reads, which costs little. The
 * second checks what it has read, also by tls_check_renewal; in_force must not be NULL. */
bool tls_files_collect(
    struct tls_material *m, const struct config_sh *c, struct tls_trouble *trouble);
bool tls_files_check_renewal(const struct tls_material *m, const struct config_sh *c,
    const struct tls_material *in_force, struct tls_ends *ends, struct tls_trouble *trouble);

#endif
