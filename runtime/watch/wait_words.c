/* wait_words.c - see wait_words.h. */
#include "runtime/watch/wait_words.h"

#include <stdlib.h>

#include "shm/index/shm_blob.h"

#define CONSUMER 3u /* XREADGROUP GROUP group consumer ... */

/* Allocates the head's arguments and `bytes` more bytes, and returns where these begin. */
static char *
words_allocate(struct wait_words *w, size_t bytes)
{
    w->argv = malloc(w->head.argc * sizeof *w->argv + bytes);
    return w->argv ? (char *)(w->argv + w->head.argc) : NULL;
}

static struct resp_arg
next_word(const char **at)
{
    uint64_t len;
    memcpy(&len, *at, sizeof len);
    const struct resp_arg word = {.data = *at + sizeof len, .len = len};
    *at += sizeof len + len;
    return word;
}

bool
wait_words_read(const struct shm_region *r, const struct shm_observer_sh *o, struct wait_words *w)
{
    shm_blob_read(r, &o->what, 0, (char *)&w->head, sizeof w->head);
    char *bytes = words_allocate(w, o->what.len);
    if (!bytes)
        return false;
    shm_blob_read(r, &o->what, 0, bytes, o->what.len);
    const char *at = bytes + sizeof w->head;
    for (uint32_t i = 0; i < w->head.argc; i++)
        w->argv[i] = next_word(&at);
    return true;
}

bool
wait_words_join_streams(const struct shm_region *r, const struct shm_observer_sh *const *wait,
    size_t n, struct wait_words *w)
{
    size_t sum = 0;
    for (size_t k = 0; k < n; k++)
        sum += wait[k]->what.len;
    shm_blob_read(r, &wait[0]->what, 0, (char *)&w->head, sizeof w->head);
    const uint32_t common = w->head.argc - 2;
    w->head.argc = common + 2 * (uint32_t)n;
    char *bytes = words_allocate(w, sum);
    for (size_t k = 0; bytes && k < n; bytes += wait[k++]->what.len) {
        shm_blob_read(r, &wait[k]->what, 0, bytes, wait[k]->what.len);
        xassert(memcmp(bytes, &(uint32_t){common + 2}, sizeof(uint32_t)) == 0); /* its argc */
        const char *at = bytes + sizeof w->head;
        for (uint32_t i = 0; i < common; i++)
            w->argv[i] = next_word(&at);
        w->argv[common + k] = next_word(&at);
        w->argv[common + n + k] = next_word(&at);
    }
    return bytes != NULL;
}

void
wait_words_free(struct wait_words *w)
{
    free(w->argv);
    *w = (struct wait_words){0};
}

bool
wait_words_ask_the_same(const struct wait_words *a, const struct wait_words *b)
{
    bool same = a->argv && b->argv && a->head.argc == b->head.argc;
    for (uint32_t i = 0; same && i < a->head.argc; i++)
        same = i == CONSUMER ||
            (a->argv[i].len == b->argv[i].len &&
                memcmp(a->argv[i].data, b->argv[i].data, a->argv[i].len) == 0);
    return same;
}
