/* restore_values.c - see restore_values.h. */
#include "cli/restore/restore_values.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/plain.h"
#include "cli/transfer/import_request.h"

#define SAMPLES 1024u               /* for each primary */
#define SAMPLE_MAX_BYTES (2u << 20) /* a longer value would hold its shard for too long */
#define SURE_SHARE 0.8              /* of an estimate */
#define BATCH 1024u                 /* requests */
#define BATCH_BYTES (64u << 10)
#define TOLD_MAX 10u /* keys that are left out; more are only counted */

struct question {
    uint64_t place, db, name_bytes, least_bytes;
    double weight; /* it stands for so many keys; 0: it is no sample */
    double scale;  /* see restore_values_add */
    char name[RESTORE_NAME_SHOWN + 1];
};

struct restore_batch {
    bool answers; /* the primary knows KVSTASH PRECHECK, and this user may ask */
    struct buf out;
    struct question open[BATCH];
    unsigned count;
    double bytes;   /* of all keys, by the samples so far */
    double boldest; /* the most that one sample has added for other keys */
};

/* A request holds a whole value, which may exceed maxmemory-clients. */
static bool
greet(struct restore_servers *s, struct restore_server *server)
{
    if (!restore_servers_tell(s, server, RESTORE_WORDS("KVSTASH", "PRECHECK", "DISK"))) {
        plain_printf(
            stderr, "kvstash-cli: types, memory and disk are not fully checked: %s\n", s->error);
        return false;
    }
    restore_servers_tell(s, server, RESTORE_WORDS("CLIENT", "NO-EVICT", "ON"));
    return true;
}

bool
restore_values_begin(struct restore_values *v, struct restore_servers *s, struct restore_plan *plan,
    uint64_t file_bytes, uint64_t payload_max)
{
    *v = (struct restore_values){.servers = s,
        .plan = plan,
        .batches = calloc(s->count, sizeof *v->batches),
        .stride = file_bytes / SAMPLES / s->count + 1,
        .payload_max = payload_max};
    for (unsigned i = 0; v->batches && i < s->count; i++)
        v->batches[i].answers = greet(s, &s->all[i]);
    return v->batches || restore_servers_fail(s, "out of memory");
}

bool
restore_values_are_judged(const struct restore_values *v, unsigned primary)
{
    return v->batches[primary].answers;
}

static void
add_sample(struct restore_batch *b, const struct question *q, uint64_t value_bytes)
{
    const uint64_t whole_bytes = (uint64_t)(q->scale * (double)value_bytes);
    const double bytes = (double)MAX(q->least_bytes, whole_bytes + q->name_bytes);
    b->bytes += q->weight * bytes;
    b->boldest = MAX(b->boldest, (q->weight - 1) * bytes);
}

static bool
take_answer(struct restore_values *v, unsigned primary, const struct question *q,
    const struct resp_value *reply)
{
    struct restore_servers *s = v->servers;
    if (!reply)
        return restore_servers_fail(s, "%s", s->all[primary].link.error);
    if (reply->type == RESP_INT) {
        add_sample(&v->batches[primary], q, (uint64_t)MAX(reply->integer, 0));
        return true;
    }
    if (reply->type != RESP_SIMPLE)
        return restore_servers_fail(s, "%s cannot take '%s' of database %" PRIu64 ": %.1000s",
            s->all[primary].name, q->name, q->db, reply->text ? reply->text : "no answer");
    if (v->plan->left_out < TOLD_MAX)
        plain_printf(stderr, "kvstash-cli: left out: '%s' of database %" PRIu64 ": %.1000s\n",
            q->name, q->db, reply->text);
    return restore_plan_leave_out(v->plan, s, s->primaries ? primary : q->db, q->place);
}

/* It reads all replies also after a refusal, so that the connection stays in step. */
static bool
send_batch(struct restore_values *v, unsigned primary)
{
    struct restore_server *server = &v->servers->all[primary];
    struct restore_batch *b = &v->batches[primary];
    pthread_mutex_lock(&server->turn);
    bool ok = link_send(&server->link, &b->out), is_linked = ok;
    if (!ok)
        restore_servers_fail(v->servers, "%s", server->link.error);
    for (unsigned i = 0; is_linked && i < b->count; i++) {
        struct resp_value *reply = link_read(&server->link);
        is_linked = reply != NULL;
        ok = ok && take_answer(v, primary, &b->open[i], reply);
        resp_value_destroy(reply);
    }
    pthread_mutex_unlock(&server->turn);
    b->count = 0;
    return ok;
}

static void
put_request(struct buf *out, const struct item *key, bool weighs)
{
    char footer[IMPORT_PAYLOAD_BYTES - 1];
    const char form = import_request_frame(key, footer);
    buf_printf(out, "*4\r\n$7\r\nKVSTASH\r\n$8\r\nPRECHECK\r\n$4\r\n%s\r\n$%zu\r\n",
        weighs ? "SIZE" : "TYPE", key->value.len + IMPORT_PAYLOAD_BYTES);
    buf_append(out, &form, 1);
    buf_append(out, key->value.data, key->value.len);
    buf_append(out, footer, sizeof footer);
    buf_append_str(out, "\r\n");
}

static double
weight_of(const struct restore_values *v, uint64_t from, uint64_t to)
{
    if (to <= from || to / v->stride == from / v->stride)
        return 0;
    return MAX(1.0, (double)v->stride / (double)(to - from));
}

bool
restore_values_can_weigh(const struct restore_values *v, uint64_t bytes)
{
    return bytes <= SAMPLE_MAX_BYTES && bytes + IMPORT_PAYLOAD_BYTES <= v->payload_max;
}

bool
restore_values_add(struct restore_values *v, unsigned primary, const struct item *key, double scale,
    uint64_t from, uint64_t least_bytes)
{
    struct restore_batch *b = &v->batches[primary];
    struct question *q = &b->open[b->count];
    const struct rdb_form_row *row = rdb_form(key->form);
    const bool may_be_foreign = !row || row->family == RDB_MODULE || row->family == RDB_ARRAY;
    const double weight = weight_of(v, from, key->place);
    if (!b->answers || (weight == 0 && !may_be_foreign))
        return true;
    *q = (struct question){.place = key->place,
        .db = key->db,
        .name_bytes = key->key.len,
        .least_bytes = least_bytes,
        .weight = weight,
        .scale = scale};
    /* The import sends a hash with expiring fields in another form than the file may have. */
    const bool weighs = weight > 0 && restore_values_can_weigh(v, key->value.len) &&
        !field_times_in(key->form);
    if ((!weighs && !may_be_foreign) || key->value.len + IMPORT_PAYLOAD_BYTES > v->payload_max) {
        add_sample(b, q, 0);
        return true;
    }
    snprintf(
        q->name, sizeof q->name, "%.*s", (int)MIN(key->key.len, RESTORE_NAME_SHOWN), key->key.data);
    put_request(&b->out, key, weighs);
    return (++b->count < BATCH && buf_pending(&b->out) < BATCH_BYTES) || send_batch(v, primary);
}

bool
restore_values_drain(struct restore_values *v)
{
    for (unsigned i = 0; i < v->servers->count; i++)
        if (v->batches[i].count > 0 && !send_batch(v, i))
            return false;
    return true;
}

/* One rare value that grows a hundredfold in memory must not decide. */
uint64_t
restore_values_bytes(const struct restore_values *v, unsigned primary)
{
    const struct restore_batch *b = &v->batches[primary];
    return (uint64_t)(SURE_SHARE * (b->bytes - b->boldest));
}

void
restore_values_end(struct restore_values *v)
{
    for (unsigned i = 0; v->batches && i < v->servers->count; i++)
        buf_destroy(&v->batches[i].out);
    free(v->batches);
}
