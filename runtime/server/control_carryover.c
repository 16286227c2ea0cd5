/* control_carryover.c - see control_carryover.h.
 *
 * released[] has the offsets of struct control_sh in the commits that it names. Later versions list
 * their offsets in the page.
 */
#include "runtime/server/control_carryover.h"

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

static const struct control_carryover_value_sh carried[] = {
    {CARRYOVER_CHANGES, SHM_SLOTS_MAX, sizeof(uint64_t), sizeof(struct control_slot_sh),
        offsetof(struct control_sh, slot[0].changes)},
    ONE(CARRYOVER_APPENDONLY, config.live.number[PARAM_APPENDONLY]),
    ONE(CARRYOVER_SAVED_CHANGES, persist.save.changes),
    ONE(CARRYOVER_SAVED_FILE, persist.save.file),
    ONE(CARRYOVER_KNOWN_SNAPSHOT, persist.save.known),
    ONE(CARRYOVER_SEEN_FILES, persist.seen),
    ONE(CARRYOVER_FILED_TICKET, persist.filed_ticket),
    ONE(CARRYOVER_SYNC_IS_OPEN, persist.sync_is_open),
    ONE(CARRYOVER_DURABLE, persist.durable),
    ONE(CARRYOVER_AOF_STATE, persist.aof_state),
    ONE(CARRYOVER_PLACE, persist.place),
    ONE(CARRYOVER_PLACE_NOW, persist.place_now),
    ONE(CARRYOVER_OTHER_LOG, persist.other_log),
    ONE(CARRYOVER_START, persist.start),
    ONE(CARRYOVER_START_TICKET, persist.start_ticket),
    ONE(CARRYOVER_AOF_CURRENT_SIZE, persist.aof_current_size),
    ONE(CARRYOVER_AOF_BASE_SIZE, persist.aof_base_size),
    ONE(CARRYOVER_AOF_RECORDS, persist.aof_records),
    ONE(CARRYOVER_LOG_CHANGES, persist.log_changes),
    ONE(CARRYOVER_NEXT_CLIENT, next_client),
    ONE(CARRYOVER_LRFU_TIME, lrfu),
    ONE(CARRYOVER_REQUIREPASS, config.live.text[PARAM_TEXT_REQUIREPASS]),
    ONE(CARRYOVER_SAVED_TIME, persist.save.last_s),
    ONE(CARRYOVER_SAVE_SCHEDULED, persist.save.scheduled),
    ONE(CARRYOVER_EXPIRES_OWN, expires_own),
    ONE(CARRYOVER_ACTIVE_EXPIRE_OFF, active_expire_off),
    ONE(CARRYOVER_SUMS_OFF, sums_off),
    ONE(CARRYOVER_SCRIPTS_CALL_ALL, scripts_call_all),
    ONE(CARRYOVER_FORMER_EXTENTS, region_former_extents),
    ONE(CARRYOVER_RECEIVED, persist.received),
    ONE(CARRYOVER_CONFIG_NOTE, config.note),
    ONE(CARRYOVER_SAVE_FAILED, persist.save.last_failed),
    ONE(CARRYOVER_SAVE_ERRNO, persist.save.last_errno),
    ONE(CARRYOVER_REFUSE_WRITES, persist.refuse_writes),
};
#define CARRIED (sizeof carried / sizeof carried[0])
_Static_assert(CARRIED <= CONTROL_CARRYOVER_MAX, "they have room in each page");

/* Pages without a list. */
static const struct released {
    uint32_t core_version;
    size_t bytes, worker_bytes;
    struct control_carryover_value_sh last[CARRIED + 1];
} released[] = {
    {9, 2837632, 543240, /* 824b2bb */
        {{CARRYOVER_CHANGES, 120, 8, 192, 4352 + 104},
            {CARRYOVER_APPENDONLY, 1, 8, 0, 39424 + 100 * 8},
            {CARRYOVER_SAVED_CHANGES, 1, 8, 0, 27736}, {CARRYOVER_DURABLE, 1, 8, 0, 27840},
            {CARRYOVER_AOF_STATE, 1, 4, 0, 27860}, {CARRYOVER_PLACE, 1, 48, 0, 28864},
            {CARRYOVER_PLACE_NOW, 1, 8, 0, 28912}, {CARRYOVER_START, 1, 4, 0, 28920},
            {CARRYOVER_START_TICKET, 1, 8, 0, 28928}, {CARRYOVER_AOF_CURRENT_SIZE, 1, 8, 0, 28936},
            {CARRYOVER_AOF_BASE_SIZE, 1, 8, 0, 28944}, {CARRYOVER_AOF_RECORDS, 1, 8, 0, 28968},
            {CARRYOVER_LOG_CHANGES, 1, 8, 0, 29552}}},
    {10, 4160000, 1004176, /* f60c9d8 */
        {{CARRYOVER_CHANGES, 120, 8, 320, 133248 + 184}, {CARRYOVER_APPENDONLY, 1, 8, 0, 1234288},
            {CARRYOVER_SAVED_CHANGES, 1, 8, 0, 1221720}, {CARRYOVER_SAVED_FILE, 1, 32, 0, 1221744},
            {CARRYOVER_DURABLE, 1, 8, 0, 1221888}, {CARRYOVER_AOF_STATE, 1, 4, 0, 1221908},
            {CARRYOVER_PLACE, 1, 48, 0, 1222912}, {CARRYOVER_PLACE_NOW, 1, 8, 0, 1222960},
            {CARRYOVER_OTHER_LOG, 1, 4, 0, 1222968}, {CARRYOVER_START, 1, 4, 0, 1222972},
            {CARRYOVER_START_TICKET, 1, 8, 0, 1222976},
            {CARRYOVER_AOF_CURRENT_SIZE, 1, 8, 0, 1222984},
            {CARRYOVER_AOF_BASE_SIZE, 1, 8, 0, 1222992}, {CARRYOVER_AOF_RECORDS, 1, 8, 0, 1223016},
            {CARRYOVER_LOG_CHANGES, 1, 8, 0, 1223600}, {CARRYOVER_NEXT_CLIENT, 1, 8, 0, 8320},
            {CARRYOVER_LRFU_TIME, 1, 24, 0, 4159968}}},
};

/* Pages whose list lacks the users, though they have them. The place of CARRYOVER_REPLICA_IDS
 * differs in each of these versions, so it identifies the layout. */
static const struct unlisted {
    uint64_t replica_ids_at;
    struct control_carryover_value_sh last[2];
} unlisted[] = {
    {5821952,
        {{CARRYOVER_USERS, 1, 8, 0, 5216576},
            {CARRYOVER_REQUIREPASS, 1, 1024, 0, 91384}}}, /* 0.7.0 */
    {6276736,
        {{CARRYOVER_USERS, 1, 8, 0, 5188992},
            {CARRYOVER_REQUIREPASS, 1, 1024, 0, 82024}}}, /* 0.6.0 */
    {6266368,
        {{CARRYOVER_USERS, 1, 8, 0, 5184576},
            {CARRYOVER_REQUIREPASS, 1, 1024, 0, 81896}}}, /* 0.5.0 */
    {6205504,
        {{CARRYOVER_USERS, 1, 8, 0, 5141184},
            {CARRYOVER_REQUIREPASS, 1, 1024, 0, 81232}}}, /* 0.4.0 */
    {4988864,
        {{CARRYOVER_USERS, 1, 8, 0, 3936000},
            {CARRYOVER_REQUIREPASS, 1, 1024, 0, 73336}}}, /* 0.3.0 */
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
control_carryover_released_bytes(uint32_t core_version, unsigned workers)
{
    const struct released *r = find_release(core_version);
    return r ? r->bytes + workers * r->worker_bytes : 0;
}

bool
control_carryover_is_foreign(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    return r->header->core_version < SHM_CORE_PAGES || c->carryover.program == 0 ||
        c->carryover.program != build_id();
}

bool
control_carryover_can_read_mail(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    return r->header->core_version >= SHM_CORE_PAGES &&
        c->carryover.mail_format == CONN_TABLE_VERSION;
}

void
control_carryover_list(struct control_sh *c)
{
    c->carryover.program = build_id();
    c->carryover.mail_format = CONN_TABLE_VERSION;
    c->carryover.count = CARRIED;
    memcpy(c->carryover.last, carried, sizeof carried);
    for (unsigned i = 0; parts_carryover(i, &c->carryover.last[c->carryover.count]); i++)
        xassert(++c->carryover.count < CONTROL_CARRYOVER_MAX);
}

static const struct control_carryover_value_sh *
find_listed(const struct control_carryover_value_sh *last, uint32_t count, uint32_t number)
{
    for (uint32_t i = 0; i < count && i < CONTROL_CARRYOVER_MAX; i++)
        if (last[i].number == number)
            return &last[i];
    return NULL;
}

/* Returns where the old page has the value, or NULL if its version did not have it. */
static const struct control_carryover_value_sh *
find_old(const struct control_carryover_value_sh *list, uint32_t count, uint32_t number)
{
    const struct control_carryover_value_sh *listed = find_listed(list, count, number);
    const struct control_carryover_value_sh *ids = find_listed(list, count, CARRYOVER_REPLICA_IDS);
    if (listed || !ids)
        return listed;
    for (size_t i = 0; i < sizeof unlisted / sizeof unlisted[0]; i++)
        if (unlisted[i].replica_ids_at == ids->at)
            return find_listed(unlisted[i].last, 2, number);
    return NULL;
}

/* The sum of several words. */
static uint64_t
sum_of(const char *page, const struct control_carryover_value_sh *last)
{
    uint64_t sum = 0, word;
    for (uint32_t i = 0; i < last->words; i++) {
        memcpy(&word, page + last->at + (size_t)i * last->step, sizeof word);
        sum += word;
    }
    return sum;
}

void
control_carryover_copy(const void *old, void *new, uint32_t core_version)
{
    const struct released *r = find_release(core_version);
    const struct control_carryover_sh *told = old, *now = new;
    const struct control_carryover_value_sh *list = r ? r->last : told->last;
    uint32_t count = r ? CARRIED : told->count;
    control_carryover_list(new);
    for (uint32_t i = 0; i < now->count; i++) {
        const struct control_carryover_value_sh *to = &now->last[i],
                                                *from = find_old(list, count, to->number);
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
