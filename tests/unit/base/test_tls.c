/* test_tls.c - the material of TLS and the vault: texts go through whole, no reader takes half of a
 * change, and the tickets' keys follow each other. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <string.h>

#include "lib/base/tls/tls_vault.h"

static struct tls_material material;
static struct tls_vault copy;

static void
fill(char c, size_t len)
{
    static char text[TLS_TEXT_MAX];
    memset(text, c, len);
    material.parts = 0;
    for (int part = 0; part < TLS_PARTS; part++)
        cr_assert(tls_material_add(&material, text, part == TLS_KEY ? len : 1));
}

Test(tls, parts_are_texts)
{
    static const char large[TLS_TEXT_MAX];
    size_t len;
    material.parts = 0;
    cr_assert(tls_material_add(&material, "cert", 4) && tls_material_add(&material, "", 0));
    cr_assert(tls_material_add(&material, "pass", 4));
    cr_assert_str_eq(tls_material_text(&material, TLS_CERT, &len), "cert");
    cr_assert(len == 4 && tls_material_text(&material, TLS_KEY, &len)[0] == '\0' && len == 0);
    cr_assert_str_eq(tls_material_text(&material, TLS_PASSWORD, &len), "pass");
    cr_assert(!tls_material_add(&material, large, TLS_TEXT_MAX - 10));
    cr_assert(tls_material_add(&material, large, TLS_TEXT_MAX - 12));
}

Test(tls, keys_follow_each_other)
{
    static const struct tls_ticket_key none;
    struct tls_vault *v = tls_vault_create();
    struct tls_ticket_key first;
    cr_assert(v && tls_vault_copy(v, &copy) == 0 && copy.tickets == 0);
    cr_assert(tls_vault_rotate_keys(v) && tls_vault_copy(v, &copy) != 0 && copy.tickets == 1);
    first = copy.ticket[0];
    cr_assert(memcmp(&first, &none, sizeof none) != 0);
    cr_assert(tls_vault_rotate_keys(v) && tls_vault_is_newer(v, 2));
    cr_assert(tls_vault_copy(v, &copy) != 0 && copy.tickets == 2);
    cr_assert(memcmp(&copy.ticket[1], &first, sizeof first) == 0);
    cr_assert(memcmp(&copy.ticket[0], &first, sizeof first) != 0);
    cr_assert(tls_vault_rotate_keys(v) && tls_vault_copy(v, &copy) != 0 && copy.tickets == 2);
    cr_assert(memcmp(&copy.ticket[1], &first, sizeof first) != 0);
    tls_vault_add_key(v, &first);
    cr_assert(tls_vault_copy(v, &copy) != 0 && copy.tickets == 2);
    cr_assert(memcmp(&copy.ticket[1], &first, sizeof first) == 0);
}

static _Atomic bool done;

static void *
write_on(void *v)
{
    for (int i = 0; i < 3000; i++) {
        fill((char)('a' + i % 20), 1000 + (size_t)(i % 7) * 900);
        tls_vault_put(v, &material);
    }
    done = true;
    return NULL;
}

Test(tls, no_half_change_is_read)
{
    struct tls_vault *v = tls_vault_create();
    pthread_t writer;
    uint64_t read = 0;
    fill('a', 1000);
    tls_vault_put(v, &material);
    cr_assert(pthread_create(&writer, NULL, write_on, v) == 0);
    while (!done || read == 0) {
        size_t len, i = 0;
        if (tls_vault_copy(v, &copy) == 0)
            continue;
        const char *key = tls_material_text(&copy.material, TLS_KEY, &len);
        while (i < len && key[i] == copy.material.text[0])
            i++;
        cr_assert(i == len && (len - 1000) % 900 == 0, "%zu of %zu", i, len);
        read++;
    }
    pthread_join(writer, NULL);
}
