/* verdict.h - collects the verdict on the server: how it serves clients now, why, and what helps.
 *
 * The status page's headline, its advice and /ready all show one verdict, so they agree.
 * health_judge makes it.
 *
 * Process: exporter; private memory. Locks: none. Fails: without memory it lacks some texts.
 */
#ifndef KVSTASH_EXPORTER_VERDICT_H
#define KVSTASH_EXPORTER_VERDICT_H

#include <jansson.h>
#include <stdbool.h>

#include "lib/base/buf.h"

/* From the least to the worst. */
enum effect {
    EFFECT_NONE,
    EFFECT_UNREADY, /* clients are served, but a rollout must not continue yet */
    EFFECT_NO_CONNECTIONS,
    EFFECT_SOME_WAIT,
    EFFECT_SOME_REFUSED,
    EFFECT_WRITES_WAIT,
    EFFECT_NO_WRITES,
    EFFECT_OUTAGE,
};

struct reason {
    enum effect effect;
    /* /ready answers 503. A reason leaves this false if the server still serves reads, or if its
     * cure is a command that must reach the server through the same load balancer. */
    bool takes_out;
    const char *cause;  /* one or more lines */
    const char *advice; /* NULL: nobody needs to act */
};

struct verdict {
    enum effect effect; /* the worst one */
    bool is_ready;
    unsigned limits;   /* a bit for each enum refusal_limit that is met */
    struct buf causes; /* a line for each */
    json_t *advice;    /* a sentence for each reason that has advice */
};

/* Begins with a server that serves. verdict_destroy frees what the verdict has. */
void verdict_init(struct verdict *v);
void verdict_destroy(struct verdict *v);
/* Copies the texts. It ignores an empty cause, and does not repeat one that it has. */
void verdict_add(struct verdict *v, struct reason r);
/* Such as "serving, but writes are refused"; a constant. */
const char *verdict_headline(const struct verdict *v);
/* Appends the body of /ready: "ok" if the server is ready, and then the causes. */
void verdict_write(const struct verdict *v, struct buf *text);

#endif
