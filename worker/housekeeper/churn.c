/* churn.c - counts the rises and falls of the spans in use (see churn.h). */
#include "worker/housekeeper/churn.h"

#include <sys/param.h>

#define SAME_BYTES (1u << 20)
#define SAME_SPANS 16u
#define RISES 2u /* one may be the end of a bulk load */
#define LASTS_NS 10000000000LL

bool
churn_note(struct churn *c, uint64_t spans, uint64_t bytes, int64_t now_ns)
{
    if (MAX(bytes, c->bytes) - MIN(bytes, c->bytes) > SAME_BYTES)
        *c = (struct churn){.bytes = bytes};
    if (now_ns - c->rise_ns > LASTS_NS)
        c->rises = 0;
    if (c->has_fallen && spans > c->extreme + SAME_SPANS) {
        c->has_fallen = false;
        c->rises = MIN(c->rises + 1, RISES);
        c->rise_ns = now_ns;
    } else if (spans + SAME_SPANS < c->extreme) {
        c->has_fallen = true;
    }
    c->extreme = c->has_fallen ? MIN(c->extreme, spans) : MAX(c->extreme, spans);
    return c->rises == RISES;
}
