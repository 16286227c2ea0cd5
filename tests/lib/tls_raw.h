/* tls_raw.h - records of TLS 1.3 that nobody sends: any bytes inside, sealed as a peer would seal them.
 * For suites whose tags have 16 bytes, and ciphers that take text in parts. */
#ifndef KVSTASH_TESTS_LIB_TLS_RAW_H
#define KVSTASH_TESTS_LIB_TLS_RAW_H

#include <openssl/evp.h>
#include <string.h>

#include "lib/base/tls/tls_records.h"

#define TLS_RAW_AROUND 21u /* head and tag */

/* inner: text, kind and zeros; n of them. Returns the record's bytes. */
static inline size_t
tls_raw_seal(struct tls_records *r, const void *inner, size_t n, unsigned char *to)
{
    struct tls_direction *w = &r->out;
    unsigned char nonce[12];
    const unsigned char head[5] = {
        23, 3, 3, (unsigned char)((n + 16) >> 8), (unsigned char)(n + 16)};
    int did;
    memcpy(to, head, 5);
    memcpy(nonce, w->iv, 12);
    for (int i = 0; i < 8; i++)
        nonce[11 - i] ^= (unsigned char)(w->keys.record >> 8 * i);
    EVP_CipherInit_ex(w->cipher, NULL, NULL, NULL, nonce, 1);
    EVP_CipherUpdate(w->cipher, NULL, &did, head, 5);
    EVP_CipherUpdate(w->cipher, to + 5, &did, inner, (int)n);
    EVP_CipherFinal_ex(w->cipher, to + 5 + n, &did);
    EVP_CIPHER_CTX_ctrl(w->cipher, EVP_CTRL_AEAD_GET_TAG, 16, to + 5 + n);
    w->keys.record++;
    return n + TLS_RAW_AROUND;
}

#endif
