/* tls_check.h - are certificates, keys and parameters whole that OpenSSL could read?
 *
 * A file with one wrong character may still be read; clients would then refuse the server. What can
 * be proven from the files alone, and from what is in force, is looked at before it takes the place
 * of something that works.
 *
 * Process: master, sentinel. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_BASE_TLS_CHECK_H
#define KVSTASH_BASE_TLS_CHECK_H

#include "lib/base/tls/tls_context.h"

/* ctx: made of `next`; in_force: NULL: nothing is. False with the fault. It takes up to some hundred
 * milliseconds. */
bool tls_check(SSL_CTX *ctx, const struct tls_material *next, const struct tls_material *in_force,
    struct tls_fault *fault);
/* Further checks for a reload that no operator has asked for: no file has become empty, and each new
 * certificate is valid now and still has its issuer beside it. False with the fault. */
bool tls_check_renewal(
    const struct tls_material *next, const struct tls_material *in_force, struct tls_fault *fault);

#endif
