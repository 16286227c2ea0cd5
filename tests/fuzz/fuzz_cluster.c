/* fuzz_cluster.c - libFuzzer target of the maps that a cluster's agent tells.
 *
 * Properties: what is refused has a reason with its line; what is read is written as a text that makes
 * the same map.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "replication/cluster/cluster_text.h"

static struct cluster_map_sh map, again;

static void
check_same(void)
{
    xassert(map.nodes == again.nodes && map.myself == again.myself && map.epoch == again.epoch);
    xassert(memcmp(map.owner, again.owner, sizeof map.owner) == 0);
    xassert(memcmp(map.other, again.other, sizeof map.other) == 0);
    xassert(memcmp(map.own, again.own, sizeof map.own) == 0);
    for (unsigned i = 0; i < map.nodes; i++) {
        const struct cluster_node_sh *a = &map.node[i], *b = &again.node[i];
        xassert(strcmp(a->id, b->id) == 0 && strcmp(a->ip, b->ip) == 0);
        xassert(a->flags == b->flags && a->master == b->master && a->port == b->port);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    char error[CLUSTER_ERROR_MAX] = "";
    struct buf text;
    char *copy = malloc(len + 1); /* a read behind its end is seen */
    if (!copy)
        return 0;
    memcpy(copy, bytes, len);
    if (cluster_text_read(&map, copy, len, error)) {
        buf_init(&text);
        cluster_text_write(&map, &text);
        xassert(!buf_failed(&text));
        xassert(cluster_text_read(&again, buf_head(&text), buf_pending(&text), error));
        check_same();
        buf_destroy(&text);
    } else {
        xassert(strncmp(error, "line ", 5) == 0);
    }
    free(copy);
    return 0;
}
