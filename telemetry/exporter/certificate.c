/* certificate.c - see certificate.h. */
#include "telemetry/exporter/certificate.h"

#include <openssl/crypto.h>

#include "lib/base/tls/tls_context.h"
#include "lib/base/tls/tls_vault.h"
#include "lib/web/https.h"

/* An unlocked read shows whether the vault has changed; only then this makes a consistent copy.
 * Without memory for a new context the old one stays. */
SSL_CTX *
certificate_context(void *vault)
{
    static struct tls_vault copy; /* secrets, wiped after use; too large for the stack */
    static SSL_CTX *context;
    const struct tls_vault *v = vault;
    struct tls_fault fault;
    if (context && __atomic_load_n(&v->materials, __ATOMIC_RELAXED) == copy.materials)
        return context;
    while (tls_vault_copy(v, &copy) == 0)
        tls_vault_yield();
    SSL_CTX *next = tls_context_make(&copy.material, &fault);
    if (next) {
        https_prepare(next);
        SSL_CTX_free(context);
        context = next;
    }
    OPENSSL_cleanse(&copy.material, tls_material_bytes(&copy.material));
    return context;
}
