/* control_lasts.c - see control_lasts.h.
 *
 * released[] has the offsets of struct control_sh in the commits that it names. Later versions list
 * their offsets in the page.
 */
#include "runtime/server/control_lasts.h"

#include <string.h>

#include "lib/base/build_id.h"
#include "lib/base/xassert.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/control.h"
#include "shm/shm_region.h"

#define ONE(number, member)                                                                        \
    {                                                                                              \
        number, 1, sizeof(((struct control_sh *)0)->member), 0,                                    \
            offsetof(struct control_sh, member)                                                    \
    }

static const struct control_last_sh lasting[] = {
    {LAST_CHANGES, SHM_SLOTS_MAX, sizeof(uint64_t), sizeof(struct control_slot_sh),
        offsetof(struct control_sh, slot[0].changes)},
    ONE(LAST_APPENDONLY, config.live.number[PARAM_APPENDONLY]),
    ONE(LAST_SAVED_CHANGES, persist.save.changes),
    ONE(LAST_SAVED_FILE, persist.save.file),
    ONE(LAST_KNOWN_SNAPSHOT, persist.save.known),
    ONE(LAST_SEEN_FILES, persist.seen),
    ONE(LAST_FILED_TICKET, persist.filed_ticket),
    ONE(LAST_SYNC_IS_OPEN, persist.sync_is_open),
    ONE(LAST_DURABLE, persist.durable),
    ONE(LAST_AOF_STATE, persist.aof_state),
    ONE(LAST_PLACE, persist.place),
    ONE(LAST_PLACE_NOW, persist.place_now),
    ONE(LAST_OTHER_LOG, persist.other_log),
    ONE(LAST_START, persist.start),
    ONE(LAST_START_TICKET, persist.start_ticket),
    ONE(LAST_AOF_CURRENT_SIZE, persist.aof_current_size),
    ONE(LAST_AOF_BASE_SIZE, persist.aof_base_size),
    ONE(LAST_AOF_RECORDS, persist.aof_records),
    ONE(LAST_LOG_CHANGES, persist.log_changes),
    ONE(LAST_NEXT_CLIENT, next_client),
    ONE(LAST_LRFU_TIME, lrfu),
    ONE(LAST_REQUIREPASS, config.live.text[PARAM_TEXT_REQUIREPASS]),
    ONE(LAST_SAVED_TIME, persist.save.last_s),
    ONE(LAST_SAVE_SCHEDULED, persist.save.scheduled),
    ONE(LAST_EXPIRES_OWN, expires_own),
    ONE(LAST_ACTIVE_EXPIRE_OFF, active_expire_off),
    ONE(LAST_SUMS_OFF, sums_off),
    ONE(LAST_SCRIPTS_CALL_ALL, scripts_call_all),
    ONE(LAST_FORMER_EXTENTS, region_former_extents),
    ONE(LAST_RECEIVED, persist.received),
    ONE(LAST_CONFIG_NOTE, config.note),
    ONE(LAST_SAVE_FAILED, persist.save.last_failed),
    ONE(LAST_SAVE_ERRNO, persist.save.last_errno),
    ONE(LAST_REFUSE_WRITES, persist.refuse_writes),
};
#define LASTING (sizeof lasting / sizeof lasting[0])
_Static_assert(LASTING <= CONTROL_LASTS_MAX, "they have room in each page");

/* Pages without a list. */
static const struct released {
    uint32_t core_version;
    size_t bytes, worker_bytes;
    struct control_last_sh last[LASTING + 1];
} released[] = {
    {9, 2837632, 543240, /* 824b2bb */
        {{LAST_CHANGES, 120, 8, 192, 4352 + 104}, {LAST_APPENDONLY, 1, 8, 0, 39424 + 100 * 8},
            {LAST_SAVED_CHANGES, 1, 8, 0, 27736}, {LAST_DURABLE, 1, 8, 0, 27840},
            {LAST_AOF_STATE, 1, 4, 0, 27860}, {LAST_PLACE, 1, 48, 0, 28864},
            {LAST_PLACE_NOW, 1, 8, 0, 28912}, {LAST_START, 1, 4, 0, 28920},
            {LAST_START_TICKET, 1, 8, 0, 28928}, {LAST_AOF_CURRENT_SIZE, 1, 8, 0, 28936},
            {LAST_AOF_BASE_SIZE, 1, 8, 0, 28944}, {LAST_AOF_RECORDS, 1, 8, 0, 28968},
            {LAST_LOG_CHANGES, 1, 8, 0, 29552}}},
    {10, 4160000, 1004176, /* f60c9d8 */
        {{LAST_CHANGES, 120, 8, 320, 133248 + 184}, {LAST_APPENDONLY, 1, 8, 0, 1234288},
            {LAST_SAVED_CHANGES, 1, 8, 0, 1221720}, {LAST_SAVED_FILE, 1, 32, 0, 1221744},
            {LAST_DURABLE, 1, 8, 0, 1221888}, {LAST_AOF_STATE, 1, 4, 0, 1221908},
            {LAST_PLACE, 1, 48, 0, 1222912}, {LAST_PLACE_NOW, 1, 8, 0, 1222960},
            {LAST_OTHER_LOG, 1, 4, 0, 1222968}, {LAST_START, 1, 4, 0, 1222972},
            {LAST_START_TICKET, 1, 8, 0, 1222976}, {LAST_AOF_CURRENT_SIZE, 1, 8, 0, 1222984},
            {LAST_AOF_BASE_SIZE, 1, 8, 0, 1222992}, {LAST_AOF_RECORDS, 1, 8, 0, 1223016},
            {LAST_LOG_CHANGES, 1, 8, 0, 1223600}, {LAST_NEXT_CLIENT, 1, 8, 0, 8320},
            {LAST_LRFU_TIME, 1, 24, 0, 4159968}}},
};

/* Pages whose list lacks the users, though they have them. The place of LAST_REPLICA_IDS differs
 * in each of these versions, so it identifies the layout. */
static const struct unlisted {
    uint64_t replica_ids_at;
    struct control_last_sh last[2];
} unlisted[] = {
    {5821952, {{LAST_USERS, 1, 8, 0, 5216576}, {LAST_REQUIREPASS, 1, 1024, 0, 91384}}}, /* 0.7.0 */
    {6276736, {{LAST_USERS, 1, 8, 0, 5188992}, {LAST_REQUIREPASS, 1, 1024, 0, 82024}}}, /* 0.6.0 */
    {6266368, {{LAST_USERS, 1, 8, 0, 5184576}, {LAST_REQUIREPASS, 1, 1024, 0, 81896}}}, /* 0.5.0 */
    {6205504, {{LAST_USERS, 1, 8, 0, 5141184}, {LAST_REQUIREPASS, 1, 1024, 0, 81232}}}, /* 0.4.0 */
    {4988864, {{LAST_USERS, 1, 8, 0, 3936000}, {LAST_REQUIREPASS, 1, 1024, 0, 73336}}}, /* 0.3.0 */
};

static const struct released *
find_release(uint32_t core_version)
{
    for (size_t i = 0; i < sizeof released / sizeof released[0]; i++)
        if (released[i].core_version == core_version)
            return &released[i];
    return NULL;
}

size_t
control_lasts_released_bytes(uint32_t core_version, unsigned workers)
{
    const struct released *r = find_release(core_version);
    return r ? r->bytes + workers * r->worker_bytes : 0;
}

bool
control_lasts_is_foreign(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    return r->header->core_version < SHM_CORE_PAGES || c->lasts.program == 0 ||
        c->lasts.program != build_id();
}

bool
control_lasts_know_letters(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    return r->header->core_version >= SHM_CORE_PAGES && c->lasts.letters == CONN_TABLE_VERSION;
}

void
control_lasts_list(struct control_sh *c)
{
    c->lasts.program = build_id();
    c->lasts.letters = CONN_TABLE_VERSION;
    c->lasts.count = LASTING;
    memcpy(c->lasts.last, lasting, sizeof lasting);
    for (unsigned i = 0; parts_last(i, &c->lasts.last[c->lasts.count]); i++)
        xassert(++c->lasts.count < CONTROL_LASTS_MAX);
}

static const struct control_last_sh *
find_listed(const struct control_last_sh *last, uint32_t count, uint32_t number)
{
    for (uint32_t i = 0; i < count && i < CONTROL_LASTS_MAX; i++)
        if (last[i].number == number)
            return &last[i];
    return NULL;
}

/* Returns where the old page has the value, or NULL if its version did not have it. */
static const struct control_last_sh *
find_old(const struct control_last_sh *list, uint32_t count, uint32_t number)
{
    const struct control_last_sh *listed = find_listed(list, count, number);
    const struct control_last_sh *ids = find_listed(list, count, LAST_REPLICA_IDS);
    if (listed || !ids)
        return listed;
    for (size_t i = 0; i < sizeof unlisted / sizeof unlisted[0]; i++)
        if (unlisted[i].replica_ids_at == ids->at)
            return find_listed(unlisted[i].last, 2, number);
    return NULL;
}

/* The sum of several words. */
static uint64_t
sum_of(const char *page, const struct control_last_sh *last)
{
    uint64_t sum = 0, word;
    for (uint32_t i = 0; i < last->words; i++) {
        memcpy(&word, page + last->at + (size_t)i * last->step, sizeof word);
        sum += word;
    }
    return sum;
}

void
control_lasts_take(const void *old, void *new, uint32_t core_version)
{
    const struct released *r = find_release(core_version);
    const struct control_lasts_sh *told = old, *now = new;
    const struct control_last_sh *list = r ? r->last : told->last;
    uint32_t count = r ? LASTING : told->count;
    control_lasts_list(new);
    for (uint32_t i = 0; i < now->count; i++) {
        const struct control_last_sh *to = &now->last[i], *from = find_old(list, count, to->number);
        if (!from) {
            continue; /* the old version did not have it, so it starts at 0 */
        } else if (from->words > 1) {
            uint64_t sum = sum_of(old, from);
            memcpy((char *)new + to->at, &sum, sizeof sum);
        } else {
            memcpy((char *)new + to->at, (const char *)old + from->at,
                to->bytes < from->bytes ? to->bytes : from->bytes);
        }
    }
}
