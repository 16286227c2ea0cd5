/* script_sha.c - computes and caches the SHA1 of scripts (see script_sha.h). */
#include "runtime/lua/script_sha.h"

#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

void
script_sha(const char *text, size_t n, char sha[SCRIPT_SHA])
{
    static const char digits[] = "0123456789abcdef";
    unsigned char hash[SHA_DIGEST_LENGTH];
    SHA1((const unsigned char *)text, n, hash);
    for (size_t i = 0; i < sizeof hash; i++) {
        sha[2 * i] = digits[hash[i] >> 4];
        sha[2 * i + 1] = digits[hash[i] & 15];
    }
}

/* False: no private memory. */
static bool
make_room(struct script_text *t, size_t n)
{
    if (n <= t->room)
        return true;
    char *text = realloc(t->text, n);
    if (!text)
        return false;
    t->text = text;
    t->room = n;
    return true;
}

void
script_shas_find(struct script_shas *s, const char *text, size_t n, char sha[SCRIPT_SHA])
{
    struct script_text *t = &s->kept[XXH3_64bits(text, n) % SCRIPT_TEXTS];
    if (t->text && t->n == n && memcmp(t->text, text, n) == 0) {
        memcpy(sha, t->sha, SCRIPT_SHA);
        return;
    }
    script_sha(text, n, sha);
    if (n == 0 || n > SCRIPT_TEXT_MAX || !make_room(t, n))
        return;
    memcpy(t->text, text, n);
    t->n = n;
    memcpy(t->sha, sha, SCRIPT_SHA);
}

void
script_shas_destroy(struct script_shas *s)
{
    for (unsigned i = 0; i < SCRIPT_TEXTS; i++)
        free(s->kept[i].text);
    *s = (struct script_shas){0};
}
