/* cold_share.c - see cold_share.h. */
#include "runtime/memory/cold_share.h"

#include "lib/format/rdb.h"
#include "lib/format/rdb_out.h"
#include "runtime/exec/own_write.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/cold.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_dictionary.h"
#include "shm/log/shm_ring.h"
#include "shm/tx/shm_mode.h"

#define PREFIX COLD_SHARE_AUX ":"
#define PREFIX_BYTES (sizeof PREFIX - 1)
#define LOG_PATIENCE_US 1000u
#define TAKE_PATIENCE_US 100000u /* there is no second try */

/* Its length is 0 if there is none, or if it is damaged. Needs a shard's lock. */
static struct resp_arg
current_dictionary(const struct shm_region *r)
{
    const unsigned number = type_dictionary_current(r);
    struct resp_arg bytes = {0};
    if (number != COLD_NO_DICTIONARY && type_dictionary_copy(r, number) == COLD_UNPACKED)
        bytes.len = cold_dictionary_bytes(type_dictionary_private(number), &bytes.data);
    return bytes;
}

void
cold_share_write_aux(const struct shm_region *r, struct buf *out)
{
    const struct resp_arg dictionary = current_dictionary(r);
    if (dictionary.len == 0)
        return;
    rdb_out_byte(out, RDB_OP_AUX);
    rdb_out_string(out, COLD_SHARE_AUX, strlen(COLD_SHARE_AUX), false);
    rdb_out_string(out, dictionary.data, dictionary.len, false);
}

/* A replica passes its primary's stream on unchanged. False: no memory. */
static bool
add_ping(struct shm_tx *tx, struct resp_arg dictionary)
{
    if (!shm_tx_logging(tx))
        return true;
    const bool is_replica = shm_mode_role(tx->region) == SHM_ROLE_REPLICA;
    struct buf word = {0};
    buf_append_str(&word, PREFIX);
    buf_append(&word, dictionary.data, dictionary.len);
    const bool ok = !buf_failed(&word);
    if (ok && dictionary.len > 0)
        shm_tx_effect(tx, is_replica ? SHM_EFFECT_NOT_STREAM : 0, 2,
            (const struct shm_effect_arg[]){{"PING", 4}, {word.data, word.len}});
    buf_destroy(&word);
    return ok;
}

/* A log or a stream that begins later begins with a snapshot, which has the dictionary. */
void
cold_share_log(struct engine *e)
{
    static uint64_t logged_id;
    const uint64_t id = cold_is_on(e) ? type_dictionary_current_id(e->region) : 0;
    struct cmd c;
    if (id == 0)
        logged_id = 0;
    if (id == logged_id || exec_rests(e) ||
        !own_write_begin(&c, e, &(uint16_t){0}, 1, LOG_PATIENCE_US))
        return;
    const bool added = add_ping(&e->tx, current_dictionary(e->region));
    if (own_write_commit(&c) && added)
        logged_id = id;
}

bool
cold_share_is_ping(const struct resp_request *q, struct resp_arg *dictionary)
{
    const struct resp_arg *a = q->argv;
    if (q->argc != 2 || a[0].len != 4 || a[1].len <= PREFIX_BYTES ||
        memcmp(a[0].data, "PING", 4) != 0 || memcmp(a[1].data, PREFIX, PREFIX_BYTES) != 0)
        return false;
    *dictionary = (struct resp_arg){
        .data = a[1].data + PREFIX_BYTES, .len = a[1].len - PREFIX_BYTES};
    return true;
}

static bool
is_current(const struct shm_region *r, struct resp_arg dictionary)
{
    const struct resp_arg current = current_dictionary(r);
    return current.len == dictionary.len && memcmp(current.data, dictionary.data, current.len) == 0;
}

void
cold_share_take(struct engine *e, uint16_t shard, struct resp_arg dictionary)
{
    struct shm_tx *tx = &e->tx;
    if (!cold_is_on(e) ||
        !cold_codec_is_dictionary(type_cold_codec(), dictionary.data, dictionary.len))
        return;
    if (type_dictionary_begin(tx, shard, TAKE_PATIENCE_US)) {
        const bool added = !is_current(e->region, dictionary) &&
            type_dictionary_add(tx, shard, dictionary.data, dictionary.len);
        if (!added)
            shm_tx_abort(tx);
        else if (shm_tx_commit(tx))
            cold_withdraw_reports(e);
    }
    tx->want = SHM_WANT_NOTHING; /* the caller continues without the dictionary */
}

bool
cold_share_put(struct cmd *c, struct resp_arg dictionary)
{
    if (!cold_is_on(c->engine) ||
        !cold_codec_is_dictionary(type_cold_codec(), dictionary.data, dictionary.len))
        return true;
    if (!type_dictionary_add(c->tx, 0, dictionary.data, dictionary.len))
        return c->tx->want == SHM_WANT_NOTHING; /* all places for dictionaries are taken */
    if (!add_ping(c->tx, dictionary))
        c->tx->want = SHM_WANT_HEAP;
    cold_withdraw_reports(c->engine);
    cmd_effect_none(c); /* only the PING is logged */
    c->dirty++;
    return c->tx->want == SHM_WANT_NOTHING;
}
