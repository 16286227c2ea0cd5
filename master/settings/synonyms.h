/* synonyms.h - other names for parameters: keys of a YAML file such as server.listen_addr, and
 * environment variables such as KVSTASH_AUTH_PASSWORD.
 *
 * A synonym sets parameters and has no value of its own. CONFIG GET and the log name the parameter.
 *
 * Process: master. Locks: none. Fails: returned, with a message that says what and where.
 */
#ifndef KVSTASH_MASTER_SYNONYMS_H
#define KVSTASH_MASTER_SYNONYMS_H

#include <stdbool.h>

#include "runtime/config/param.h"

/* How a synonym's value becomes that of its parameter. */
enum synonym_form {
    SYNONYM_SAME,     /* as it is */
    SYNONYM_LISTEN,   /* "host:port" sets `bind` and `port`, ":port" sets `port` alone */
    SYNONYM_SAVES,    /* no: `save` has no save point; yes: it keeps its own */
    SYNONYM_INTERVAL, /* seconds: one save point, for one change */
    SYNONYM_IDLE,     /* it sets nothing, and the log says why */
};

struct synonym {
    const char *key;      /* in a YAML file: its groups and its name, with dots between them */
    const char *variable; /* in the environment; NULL: there is none */
    enum synonym_form form;
    enum param_id param; /* not of SYNONYM_IDLE */
    const char *says;    /* for the manual and the log; NULL if the parameter's name says it all */
};

#define SYNONYMS_COUNT 13
extern const struct synonym synonyms[SYNONYMS_COUNT];

/* By its key, in any case. NULL: there is none. */
const struct synonym *synonym_find(const char *key);
/* Does the key of a synonym begin with this group, as "persistence.aof" does? */
bool synonym_is_group(const char *group);

#endif
