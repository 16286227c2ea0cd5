/* tls_files.h - what the tls- parameters name, read and looked at.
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

/* When certificates end. */
struct tls_ends {
    time_t own;    /* the server's; behind it clients refuse it */
    time_t others; /* the first of those that it sends along, which clients may not need */
};

/* Reads all, and makes a context of it to see that it can be used. in_force: what it would take the
 * place of; NULL: nothing. False with the trouble. */
bool tls_files_read(struct tls_material *m, const struct config_sh *c,
    const struct tls_material *in_force, struct tls_ends *ends, struct tls_trouble *trouble);

/* The same in two steps, for tls-auto-reload-interval. The first only reads, which costs little. The
 * second checks what it has read, also by tls_check_renewal; in_force must not be NULL. */
bool tls_files_collect(
    struct tls_material *m, const struct config_sh *c, struct tls_trouble *trouble);
bool tls_files_check_renewal(const struct tls_material *m, const struct config_sh *c,
    const struct tls_material *in_force, struct tls_ends *ends, struct tls_trouble *trouble);

#endif
