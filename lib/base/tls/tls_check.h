/* tls_check.h - detects damage in certificates, keys and parameters that OpenSSL has accepted.
 *
 * OpenSSL may accept a file with one wrong character; clients would then refuse the server. So
 * before new files replace working ones, this module checks all that can be proven from the new
 * files and from those in use.
 *
 * Process: master, sentinel. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_BASE_TLS_CHECK_H
#define KVSTASH_BASE_TLS_CHECK_H

#include "lib/base/tls/tls_context.h"

/* ctx was made from `next`. in_force: the material in use, or NULL. False with the fault. It takes
 * up to some hundred milliseconds. */
bool tls_check(SSL_CTX *ctx, const struct tls_material *next, const struct tls_material *in_force,
    struct tls_fault *fault);
/* Further checks for a reload that no operator has asked for: no file has become empty, and each new
 * certificate is valid now and still has its issuer beside it. False with the fault. */
bool tls_check_renewal(
    const struct tls_material *next, const struct tls_material *in_force, struct tls_fault *fault);

#endif
