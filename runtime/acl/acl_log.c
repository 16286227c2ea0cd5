/* acl_log.c - adds, merges and copies the entries of ACL LOG (see acl_log.h). */
#include "runtime/acl/acl_log.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/acl/acl_check.h"
#include "lib/acl/acl_user.h"
#include "lib/base/clock.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/call/session.h"
#include "shm/alloc/shm_back.h"
#include "shm/tx/shm_lock.h"

const struct part part_acl_log = {.name = "acl_log",
    .shared = sizeof(struct acl_log_sh),
    .later = {offsetof(struct acl_log_sh, entry), sizeof(((struct acl_log_sh *)0)->entry)}};

_Static_assert(ACL_DENIED_CHANNEL < ACL_LOG_REASONS, "each is counted");

#define ALIKE_MS 60000
#define ALIKE_LOOKED_AT 10 /* newest entries, as in Redis */

static struct acl_log_sh *
lock_log(struct engine *e)
{
    struct acl_log_sh *l = acl_log_shared(e->control);
    shm_lock_take(e->region, e->slot, shm_registry_id(e->region, SHM_REG_ACL_LOG));
    if (l->head - l->tail > ACL_LOG_MAX) /* a holder died between the two stores */
        l->tail = l->head - ACL_LOG_MAX;
    return l;
}

static void
unlock_log(struct engine *e)
{
    shm_lock_drop(e->region, shm_registry_id(e->region, SHM_REG_ACL_LOG));
}

static struct acl_log_entry *
log_entry_at(struct acl_log_sh *l, uint64_t number)
{
    return &l->entry[number % ACL_LOG_MAX];
}

/* ---- adding ---------------------------------------------------------------------------------- */

static uint16_t
copy_truncated(char *to, size_t room, const char *text, size_t len)
{
    size_t n = len < room ? len : room;
    memcpy(to, text, n);
    return (uint16_t)n;
}

static uint16_t
put_client(struct engine *e, struct session *s, char to[ACL_LOG_CLIENT_MAX])
{
    struct buf line;
    buf_init(&line);
    if (e->hooks.describe)
        e->hooks.describe(e->hooks.arg, s, &line);
    uint16_t n = line.len > 0 ? copy_truncated(to, ACL_LOG_CLIENT_MAX, line.data, line.len) : 0;
    buf_destroy(&line);
    return n;
}

static bool
is_alike(const struct acl_log_entry *a, const struct acl_log_entry *b)
{
    return a->count > 0 && a->reason == b->reason && a->context == b->context &&
        b->time_ms - a->time_ms <= ALIKE_MS && a->object_len == b->object_len &&
        memcmp(a->object, b->object, a->object_len) == 0 && a->user_len == b->user_len &&
        memcmp(a->user, b->user, a->user_len) == 0;
}

/* Merges an earlier entry for the same refusal into the new one. */
static void
merge_with_similar(struct acl_log_sh *l, struct acl_log_entry *new)
{
    uint64_t number = l->head;
    for (int seen = 0; number-- > l->tail && seen < ALIKE_LOOKED_AT;) {
        struct acl_log_entry *old = log_entry_at(l, number);
        seen += old->count > 0;
        if (!is_alike(old, new))
            continue;
        new->count += old->count;
        new->id = old->id;
        new->created_ms = old->created_ms;
        old->count = 0;
        return;
    }
    new->id = l->next_id++;
    new->created_ms = new->time_ms;
}

static uint64_t
count_entries(struct acl_log_sh *l)
{
    uint64_t n = 0;
    for (uint64_t i = l->tail; i < l->head; i++)
        n += log_entry_at(l, i)->count > 0;
    return n;
}

void
acl_log_add(struct engine *e, struct session *s, unsigned reason, enum acl_context context,
    const char *object, size_t len, const char *user, size_t user_len)
{
    struct acl_log_entry new = {.count = 1,
        .time_ms = clock_wall_ms(),
        .reason = (uint16_t)reason,
        .context = (uint16_t)context};
    uint64_t most = (uint64_t)config_number(e, PARAM_ACLLOG_MAX_LEN);
    new.object_len = copy_truncated(new.object, sizeof new.object, object, len);
    new.client_len = put_client(e, s, new.client);
    if (!user) {
        user = s->user ? s->user->name : ACL_DEFAULT;
        user_len = s->user ? s->user->name_len : strlen(ACL_DEFAULT);
    }
    new.user_len = copy_truncated(new.user, sizeof new.user, user, user_len);
    struct acl_log_sh *l = lock_log(e);
    l->denied[reason]++;
    if (l->head == 0 && !shm_back(e->region, l->entry, sizeof l->entry)) { /* no memory for any */
        unlock_log(e);
        return;
    }
    merge_with_similar(l, &new);
    if (l->head - l->tail == ACL_LOG_MAX)
        l->tail++;
    *log_entry_at(l, l->head) = new;
    /* the entry, then the head: this process may die between them */
    atomic_signal_fence(memory_order_seq_cst);
    l->head++;
    for (uint64_t n = count_entries(l); n > most; l->tail++)
        n -= log_entry_at(l, l->tail)->count > 0;
    unlock_log(e);
}

uint64_t
acl_log_denied(const struct control_sh *c, unsigned reason)
{
    return *(const volatile uint64_t *)&acl_log_shared(c)->denied[reason];
}

/* ---- reading ---- */

void
acl_log_reset(struct engine *e)
{
    struct acl_log_sh *l = lock_log(e);
    l->tail = l->head;
    unlock_log(e);
}

struct acl_log_entry *
acl_log_copy(struct engine *e, size_t *n)
{
    size_t most = *n < ACL_LOG_MAX ? *n : ACL_LOG_MAX;
    struct acl_log_entry *copy = malloc((most + 1) * sizeof *copy);
    *n = 0;
    if (!copy)
        return NULL;
    struct acl_log_sh *l = lock_log(e);
    for (uint64_t number = l->head; number-- > l->tail && *n < most;)
        if (log_entry_at(l, number)->count > 0)
            copy[(*n)++] = *log_entry_at(l, number);
    unlock_log(e);
    return copy;
}
