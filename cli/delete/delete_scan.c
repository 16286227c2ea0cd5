/* delete_scan.c - see delete_scan.h. */
#include "cli/delete/delete_scan.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/interrupt.h"
#include "lib/base/keyslot.h"
#include "lib/base/xassert.h"

#define WORDS_MAX 6
#define CURSOR_MAX 64

static struct resp_arg
word_of(const char *text)
{
    return (struct resp_arg){.data = text, .len = strlen(text)};
}

static bool
has_code(const struct resp_value *reply, const char *code)
{
    size_t n = strlen(code);
    return reply->type == RESP_ERROR && strncmp(reply->text, code, n) == 0 &&
        (reply->text[n] == ' ' || reply->text[n] == '\0');
}

static enum delete_result
fail_with_link(struct delete_job *job, const struct link *link)
{
    snprintf(job->error, sizeof job->error, "%s", link->error);
    return DELETE_AGAIN;
}

/* The reply is an error, or makes no sense. */
static enum delete_result
fail_with_reply(struct delete_job *job, const struct link *link, const char *command,
    const struct resp_value *reply)
{
    static const char *const passing[] = {
        "BUSY", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY", "TRYAGAIN"};
    char name[LINK_HOST_MAX];
    const char *advice = has_code(reply, "NOPERM")
        ? "; the user needs SCAN and UNLINK, and in a cluster CLUSTER NODES and ASKING"
        : has_code(reply, "NOAUTH") ? "; give the password with --pass or KVSTASHCLI_AUTH"
                                    : "";
    link_name(&link->address, name, sizeof name);
    snprintf(job->error, sizeof job->error, "%s at %s failed: %.400s%s", command, name,
        reply->type == RESP_ERROR ? reply->text : "the reply has an unexpected form", advice);
    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++)
        if (has_code(reply, passing[i]))
            return DELETE_AGAIN;
    return DELETE_FAILED;
}

enum delete_result
delete_ask(struct delete_job *job, struct link *link, int argc, const char *const *words,
    enum resp_type type, struct resp_value **reply)
{
    struct resp_arg argv[WORDS_MAX];
    xassert(argc <= WORDS_MAX);
    for (int i = 0; i < argc; i++)
        argv[i] = word_of(words[i]);
    if (!(*reply = link_command(link, argc, argv)))
        return fail_with_link(job, link);
    if ((*reply)->type == type)
        return DELETE_DONE;
    enum delete_result result = fail_with_reply(job, link, words[0], *reply);
    resp_value_destroy(*reply);
    *reply = NULL;
    return result;
}

/* ---- the keys of one reply of SCAN ----------------------------------------------------------- */

struct batch {
    struct delete_job *job;
    struct link *link;
    const struct slot_claims *claims;
    const struct resp_value *keys;
    bool lacks_unlink;
};

enum key_place {
    KEY_SERVED,
    KEY_IMPORTED, /* the node answers for it only after ASKING */
    KEY_FOREIGN,  /* a stray key, or the copy of a slot that another node still serves */
};

static enum key_place
place_of(const struct batch *b, const struct resp_value *key)
{
    if (!b->claims)
        return KEY_SERVED;
    unsigned slot = keyslot_of(key->text, key->len);
    if (slot_set_has(&b->claims->served, slot))
        return KEY_SERVED;
    return slot_set_has(&b->claims->imported, slot) ? KEY_IMPORTED : KEY_FOREIGN;
}

static const char *
verb_of(const struct delete_job *job)
{
    return job->uses_del ? "DEL" : "UNLINK";
}

static bool
send_deletions(const struct batch *b)
{
    const struct resp_arg asking = word_of("ASKING");
    struct buf out;
    buf_init(&out);
    for (const struct resp_value *key = b->keys->child; key < b->keys->child + b->keys->count;
         key++) {
        const struct resp_arg argv[] = {
            word_of(verb_of(b->job)), {.data = key->text, .len = key->len}};
        enum key_place place = place_of(b, key);
        if (place == KEY_IMPORTED)
            link_request(&out, 1, &asking);
        if (place != KEY_FOREIGN)
            link_request(&out, 2, argv);
    }
    bool sent = link_send(b->link, &out);
    buf_destroy(&out);
    return sent;
}

/* Redis and kv-stash say "to run the ... command" of a command, and "to access" of a key. */
static bool
refuses_command(const struct resp_value *reply)
{
    return (has_code(reply, "NOPERM") && strstr(reply->text, " to run ")) ||
        (has_code(reply, "ERR") && strstr(reply->text, "unknown command"));
}

static enum delete_result
count_reply(struct batch *b, const struct resp_value *key, const struct resp_value *reply)
{
    struct delete_job *job = b->job;
    if (reply->type == RESP_INT) {
        job->keys += reply->integer > 0;
    } else if (b->claims && (has_code(reply, "MOVED") || has_code(reply, "ASK"))) {
        slot_set_add(&job->redirected, keyslot_of(key->text, key->len));
    } else if (refuses_command(reply) && !job->uses_del) {
        b->lacks_unlink = true;
    } else if (has_code(reply, "NOPERM") && !refuses_command(reply)) {
        job->denied++;
        snprintf(job->denial, sizeof job->denial, "%.400s", reply->text);
    } else {
        return fail_with_reply(job, b->link, verb_of(job), reply);
    }
    return DELETE_DONE;
}

/* It reads all replies even after an error, because later keys may have been deleted. */
static enum delete_result
read_deletions(struct batch *b)
{
    enum delete_result result = DELETE_DONE;
    for (size_t i = 0; i < b->keys->count; i++) {
        const struct resp_value *key = &b->keys->child[i];
        enum key_place place = place_of(b, key);
        for (int left = place == KEY_IMPORTED ? 2 : place == KEY_SERVED; left > 0; left--) {
            struct resp_value *reply = link_read(b->link);
            if (!reply) {
                b->job->has_lost_replies = true;
                return fail_with_link(b->job, b->link);
            }
            enum delete_result one = DELETE_DONE;
            if (left == 1)
                one = count_reply(b, key, reply);
            else if (reply->type == RESP_ERROR)
                one = fail_with_reply(b->job, b->link, "ASKING", reply);
            result = one == DELETE_DONE ? result : one;
            resp_value_destroy(reply);
        }
    }
    return result;
}

static enum delete_result
delete_batch(struct batch *b)
{
    if (!b->job->options->dry_run)
        return send_deletions(b) ? read_deletions(b) : fail_with_link(b->job, b->link);
    for (size_t i = 0; i < b->keys->count; i++)
        b->job->keys += place_of(b, &b->keys->child[i]) != KEY_FOREIGN;
    return DELETE_DONE;
}

/* ---- the scan -------------------------------------------------------------------------------- */

static bool
is_scan_reply(const struct resp_value *reply)
{
    if (reply->count != 2 || reply->child[0].type != RESP_BULK ||
        reply->child[0].len >= CURSOR_MAX || reply->child[1].type != RESP_ARRAY)
        return false;
    for (size_t i = 0; i < reply->child[1].count; i++)
        if (reply->child[1].child[i].type != RESP_BULK)
            return false;
    return true;
}

/* One SCAN, with its deletions. Moves the cursor on. */
static enum delete_result
scan_step(struct batch b, char cursor[CURSOR_MAX])
{
    char count[24];
    struct resp_value *reply;
    snprintf(count, sizeof count, "%" PRId64, b.job->options->scan_count);
    const char *const words[] = {"SCAN", cursor, "MATCH", b.job->options->match, "COUNT", count};
    enum delete_result result = delete_ask(b.job, b.link, 6, words, RESP_ARRAY, &reply);
    if (result != DELETE_DONE)
        return result;
    if (is_scan_reply(reply)) {
        snprintf(cursor, CURSOR_MAX, "%s", reply->child[0].text);
        b.keys = &reply->child[1];
        result = delete_batch(&b);
    } else {
        result = fail_with_reply(b.job, b.link, "SCAN", reply);
    }
    if (result == DELETE_DONE && b.lacks_unlink) {
        b.job->uses_del = true;
        result = delete_batch(&b);
    }
    resp_value_destroy(reply);
    return result;
}

enum delete_result
delete_scan(struct delete_job *job, struct link *link, const struct slot_claims *claims)
{
    char cursor[CURSOR_MAX] = "0", extra[64];
    do {
        if (interrupt_seen()) {
            snprintf(job->error, sizeof job->error, "interrupted");
            return DELETE_FAILED;
        }
        enum delete_result result = scan_step(
            (struct batch){.job = job, .link = link, .claims = claims}, cursor);
        if (result != DELETE_DONE)
            return result;
        snprintf(extra, sizeof extra, "about %" PRIu64 " keys scanned",
            ++job->scans * (uint64_t)job->options->scan_count);
        progress_at(&job->progress, job->keys, extra);
    } while (strcmp(cursor, "0") != 0);
    return DELETE_DONE;
}
