/* training.c - see training.h. It stands in for a worker: sessions without sockets, and a mailbox. */
#include "tests/bench/training.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/clients/clients.h"
#include "runtime/clients/pubsub_delivery.h"
#include "runtime/clients/waiting.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/lua/script_sha.h"
#include "runtime/server/mail.h"
#include "runtime/server/part.h"
#include "shm/shm_mail.h"

#define WORDS_MAX 16
#define TRIES_MAX 100
#define DELIVERIES_A_JOB 9u /* three messages to two subscriptions, three blocked commands */

enum client { PRODUCER, CONSUMER, SUBSCRIBER, CLIENTS };
enum script { ADD, TAKE, FINISH, LIMIT, SCRIPTS };

static const char *const scripts[SCRIPTS] = {
    [ADD] = "local id = redis.call('INCR', KEYS[1])\n"
            "local options = cmsgpack.unpack(cmsgpack.pack({tries = 3, name = 'mail'}))\n"
            "redis.call('HMSET', 'q:job:' .. id, 'body', string.rep(ARGV[1], 20), 'options',\n"
            "    cjson.encode(options), 'added', 1700000000000 + id, 'delay', 0)\n"
            "redis.call('LPUSH', KEYS[2], id)\n"
            "redis.call('ZADD', KEYS[3], 0, 'ready')\n"
            "redis.call('XADD', 'q:log', 'MAXLEN', '~', 1000, '*', 'job', id, 'is', 'new')\n"
            "redis.call('PUBLISH', 'q:news', id)\n"
            "return tostring(id)",
    [TAKE] = "redis.call('ZRANGEBYSCORE', 'q:later', 0, 1700000000000, 'LIMIT', 0, 10)\n"
             "if redis.call('HEXISTS', 'q:state', 'stopped') == 1 then return end\n"
             "local job = 'q:job:' .. redis.call('LINDEX', KEYS[1], 0)\n"
             "redis.call('SET', job .. ':owner', ARGV[1], 'PX', 600000)\n"
             "redis.call('HSET', job, 'began', 1700000000000)\n"
             "redis.call('HINCRBY', job, 'runs', 1)\n"
             "return {redis.call('HGETALL', job), redis.call('LLEN', KEYS[1])}",
    [FINISH] = "local job = 'q:job:' .. ARGV[1]\n"
               "assert(redis.call('EXISTS', job) == 1 and redis.call('GET', job .. ':owner'))\n"
               "cjson.decode(redis.call('HMGET', job, 'options', 'parent')[1])\n"
               "redis.call('DEL', job .. ':owner')\n"
               "redis.call('SREM', 'q:stuck', ARGV[1])\n"
               "redis.call('LREM', KEYS[1], -1, ARGV[1])\n"
               "redis.call('ZADD', KEYS[2], ARGV[1], ARGV[1])\n"
               "for _, old in ipairs(redis.call('ZREVRANGE', KEYS[2], 200, -1)) do\n"
               "    redis.call('DEL', 'q:job:' .. old, 'q:job:' .. old .. ':notes')\n"
               "    redis.call('ZREM', KEYS[2], old)\n"
               "end\n"
               "redis.call('PUBLISH', 'q:news', cjson.encode({done = ARGV[1]}))\n"
               "return redis.call('RPOPLPUSH', 'q:new', KEYS[1])",
    [LIMIT] = "redis.call('SET', KEYS[1], 0, 'NX', 'EX', 600)\n"
              "return {redis.call('INCRBY', KEYS[1], 1), redis.call('PTTL', KEYS[1])}",
};

struct training {
    struct engine *engine;
    struct session session[CLIENTS];
    char sha[SCRIPTS][SCRIPT_SHA + 1];
    struct buf reply, letter;
    unsigned deliveries;
};

static void
count_delivery(void *arg, struct session *s, const char *bytes, size_t len)
{
    struct training *t = arg;
    (void)s;
    t->deliveries += len > 0 && bytes[0] != '-';
}

static void
deliver_mail(struct training *t)
{
    struct engine *e = t->engine;
    struct shm_letter letter;
    while (shm_mail_next(e->region, e->slot, &letter)) {
        xassert(buf_reserve(&t->letter, letter.length));
        xassert(letter.kind == MAIL_SERVED || letter.kind == MAIL_PUBLISHED);
        shm_mail_read(e->region, e->slot, &letter, t->letter.data);
        if (letter.kind == MAIL_SERVED)
            waiting_deliver(e, t->letter.data, letter.length);
        else
            pubsub_delivery_handle(e, t->letter.data, letter.length);
        shm_mail_take(e->region, e->slot, &letter);
    }
}

static void
run_request(struct training *t, enum client who, int argc, struct resp_arg *argv)
{
    struct engine *e = t->engine;
    struct resp_request request = {.argc = argc, .argv = argv};
    struct resp_out out = {.buf = &t->reply, .version = 2};
    buf_clear(&t->reply, SIZE_MAX);
    exec_ahead_begin(e);
    exec_ahead_add(e, &t->session[who], &request, 1);
    exec_ahead_prefetch(e);
    for (int i = 0; exec_run(e, &t->session[who], argc, argv, &out) == EXEC_AGAIN; i++) {
        xassert(i < TRIES_MAX);
        shm_region_commit(e->region, 8);
    }
    if (t->reply.len > 0 && t->reply.data[0] == '-') {
        fprintf(stderr, "training: %.*s", (int)t->reply.len, t->reply.data);
        exit(1);
    }
    deliver_mail(t);
    engine_publish(e);
}

/* Runs a request whose words are separated by spaces. */
static __attribute__((format(printf, 3, 4))) void
send_line(struct training *t, enum client who, const char *format, ...)
{
    char line[256], *rest = line;
    struct resp_arg argv[WORDS_MAX];
    int argc = 0;
    va_list ap;
    va_start(ap, format);
    vsnprintf(line, sizeof line, format, ap);
    va_end(ap);
    for (char *word; argc < WORDS_MAX && (word = strsep(&rest, " "));)
        argv[argc++] = (struct resp_arg){.data = word, .len = strlen(word)};
    run_request(t, who, argc, argv);
}

static void
load_script(struct training *t, enum script which)
{
    struct resp_arg argv[] = {{.data = "SCRIPT", .len = 6}, {.data = "LOAD", .len = 4},
        {.data = scripts[which], .len = strlen(scripts[which])}};
    run_request(t, PRODUCER, 3, argv);
    script_sha(argv[2].data, argv[2].len, t->sha[which]);
}

static void
run_job(struct training *t, unsigned n)
{
    send_line(t, CONSUMER, "BRPOPLPUSH q:new q:running 5");
    send_line(t, PRODUCER, "EVALSHA %s 3 q:id q:new q:signal customer-%u", t->sha[ADD], n);
    send_line(t, CONSUMER, "BZPOPMIN q:signal 5");
    send_line(t, CONSUMER, "EVALSHA %s 1 q:running %040u", t->sha[TAKE], n);
    send_line(t, CONSUMER, "EVALSHA %s 2 q:running q:done %u", t->sha[FINISH], n);

    send_line(t, CONSUMER, "BRPOP q:high q:low 0");
    send_line(t, PRODUCER, "MULTI");
    send_line(t, PRODUCER, "SADD q:lists q:low");
    send_line(t, PRODUCER, "LPUSH q:low %0200u", n);
    send_line(t, PRODUCER, "EXEC");

    send_line(t, CONSUMER, "XREADGROUP GROUP all one COUNT 10 BLOCK 0 STREAMS q:stream >");
    send_line(t, PRODUCER, "XADD q:stream MAXLEN ~ 1000 %u-0 job %0100u", n, n);
    send_line(t, CONSUMER, "XACK q:stream all %u-0", n);

    send_line(t, PRODUCER, "PUBLISH q:news %0200u", n);
    send_line(t, PRODUCER, "EVALSHA %s 1 q:limit:%u", t->sha[LIMIT], n % 1000);
}

void
training_run(struct engine *e, unsigned jobs)
{
    struct training t = {.engine = e};
    const struct engine_hooks before = e->hooks;
    e->hooks = (struct engine_hooks){.arg = &t, .push = count_delivery, .resume = count_delivery};
    atomic_store(&e->region->slots[e->slot].generation, ++e->tx.generation); /* 0 gets no mail */
    shm_mail_open(e->region, e->slot);
    for (unsigned i = 0; i < CLIENTS; i++) {
        t.session[i] = (struct session){
            .id = 100 + i, .fd = -1, .resp = 2, .flags = SESSION_AUTHENTICATED};
        xassert(clients_add(e, &t.session[i]));
    }
    for (enum script which = 0; which < SCRIPTS; which++)
        load_script(&t, which);
    send_line(&t, SUBSCRIBER, "SUBSCRIBE q:news");
    send_line(&t, SUBSCRIBER, "PSUBSCRIBE q:*");
    send_line(&t, CONSUMER, "XGROUP CREATE q:stream all 0 MKSTREAM");
    for (unsigned n = 1; n <= jobs; n++) {
        run_job(&t, n);
        xassert(t.deliveries == n * DELIVERIES_A_JOB);
    }
    for (unsigned i = 0; i < CLIENTS; i++) {
        parts_session_end(e, &t.session[i]);
        clients_remove(e, &t.session[i]);
    }
    e->hooks = before;
    buf_destroy(&t.reply);
    buf_destroy(&t.letter);
}
