/* delete.c - see delete.h. */
#include "cli/delete/delete.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/delete/delete_cluster.h"
#include "cli/interrupt.h"
#include "cli/plain.h"
#include "lib/base/clock.h"

#define NAME "kvstash-cli delete"
#define REPLY_MS 20000    /* a server that is silent for so long counts as away */
#define PATIENCE_MS 60000 /* for servers that are away; a failover takes less */
#define PAUSE_US 250000   /* before the next try */
#define PASSES_MAX 500    /* with the tries that fail */

enum { EXIT_USAGE = 2 };

struct server_kind {
    bool is_node, is_replica;
};

static bool
hello_says(const struct resp_value *hello, const char *name, const char *value)
{
    for (size_t i = 0; hello->type == RESP_ARRAY && i + 1 < hello->count; i += 2) {
        const struct resp_value *pair = &hello->child[i];
        if (pair[0].type == RESP_BULK && pair[1].type == RESP_BULK &&
            strcmp(pair[0].text, name) == 0)
            return strcmp(pair[1].text, value) == 0;
    }
    return false;
}

/* After an error: has the server refused the connection, or only the command? */
static bool
is_refused(struct link *link)
{
    struct resp_value *reply = link_command(link, 1, &(struct resp_arg){.data = "PING", .len = 4});
    const bool is_closed = !reply;
    resp_value_destroy(reply);
    return is_closed;
}

/* Every user may send HELLO. A server without it counts as a primary. Close the link in any case. */
static enum delete_result
open_server(struct delete_job *job, const struct link_address *address, struct link *link,
    struct server_kind *kind)
{
    const struct resp_arg words[] = {{.data = "HELLO", .len = 5}, {.data = "2", .len = 1}};
    struct resp_value *hello = link_open(link, address) ? link_command(link, 2, words) : NULL;
    if (!hello) {
        snprintf(job->error, sizeof job->error, "%s", link->error);
        return DELETE_AGAIN;
    }
    if (hello->type == RESP_ERROR && is_refused(link)) {
        char name[LINK_HOST_MAX];
        link_name(address, name, sizeof name);
        snprintf(
            job->error, sizeof job->error, "%s refused the connection: %.400s", name, hello->text);
        resp_value_destroy(hello);
        return DELETE_AGAIN;
    }
    kind->is_node = hello_says(hello, "mode", "cluster");
    kind->is_replica = hello_says(hello, "role", "replica");
    resp_value_destroy(hello);
    return DELETE_DONE;
}

static enum delete_result
pass_over_server(struct delete_job *job, const struct link_address *address)
{
    struct link link;
    struct server_kind kind;
    char name[LINK_HOST_MAX];
    enum delete_result result = open_server(job, address, &link, &kind);
    if (result == DELETE_DONE && kind.is_replica && !job->options->dry_run) {
        link_name(address, name, sizeof name);
        snprintf(job->error, sizeof job->error,
            "%s is a replica: run this against its primary, which ROLE names", name);
        result = DELETE_FAILED;
    }
    if (result == DELETE_DONE)
        result = delete_scan(job, &link, NULL);
    link_close(&link);
    return result;
}

/* A pass that began at begun_ms has failed. False: it is time to give up. *deadline_ms is 0 at the
 * first failure. A pass that has worked for long does not use up the patience for later ones. */
static bool
wait_for_servers(struct delete_job *job, int64_t begun_ms, int64_t *deadline_ms)
{
    int64_t now_ms = clock_ms();
    if (*deadline_ms == 0 || now_ms - begun_ms > PATIENCE_MS) {
        *deadline_ms = now_ms + PATIENCE_MS;
        progress_end(&job->progress);
        plain_printf(stderr, NAME ": %s; trying again for %d s\n", job->error, PATIENCE_MS / 1000);
    }
    usleep(PAUSE_US);
    return now_ms < *deadline_ms && !interrupt_seen();
}

/* cluster NULL: it is one server. False: job->error says why keys may be left. */
static bool
make_passes(
    struct delete_job *job, const struct link_address *address, struct delete_cluster *cluster)
{
    int64_t deadline_ms = 0;
    for (int pass = 0; pass < PASSES_MAX; pass++) {
        const int64_t begun_ms = clock_ms();
        bool is_complete = true;
        job->denied = 0;
        job->keys = job->options->dry_run ? 0 : job->keys;
        enum delete_result result = cluster ? delete_cluster_pass(cluster, job, &is_complete)
                                            : pass_over_server(job, address);
        if (result == DELETE_DONE && is_complete)
            return true;
        if (result == DELETE_DONE) {
            deadline_ms = 0;
            snprintf(job->error, sizeof job->error, "slots have not stopped moving");
            usleep(PAUSE_US);
        } else if (result == DELETE_FAILED || !wait_for_servers(job, begun_ms, &deadline_ms)) {
            return false;
        }
    }
    return false;
}

static int
report_job(const struct delete_job *job, bool is_complete)
{
    const bool is_dry = job->options->dry_run;
    printf("%" PRIu64 " key%s %s\n", job->keys, job->keys == 1 ? "" : "s",
        is_dry ? "would be deleted" : "deleted");
    fflush(stdout);
    if (job->has_lost_replies)
        fputs(NAME ": some replies were lost, so more keys may have been deleted\n", stderr);
    if (job->denied > 0)
        plain_printf(stderr, NAME ": this user may not delete %" PRIu64 " matching keys: %s\n",
            job->denied, job->denial);
    if (!is_complete)
        plain_printf(stderr, NAME ": %s\n" NAME ": %s\n", job->error,
            is_dry ? "the count is incomplete" : "matching keys may be left");
    return is_complete && job->denied == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int
run_job(struct delete_job *job, const struct link_address *address, bool is_cluster)
{
    struct delete_cluster *cluster = is_cluster ? delete_cluster_create(address) : NULL;
    if (is_cluster && !cluster) {
        fputs(NAME ": out of memory\n", stderr);
        return EXIT_FAILURE;
    }
    interrupt_catch();
    progress_begin(&job->progress, job->options->dry_run ? "counting" : "deleting", PROGRESS_KEYS,
        0, 0, job->options->quiet);
    bool is_complete = make_passes(job, address, cluster);
    progress_end(&job->progress);
    delete_cluster_destroy(cluster);
    return report_job(job, is_complete);
}

int
delete_main(const struct tool_options *o, int count, char **operands)
{
    struct delete_job job = {.options = o};
    struct link_address address = cli_address(&o->at);
    struct server_kind kind;
    struct link link;
    (void)count;
    (void)operands;
    if (!o->match || !o->match[0]) {
        fputs(NAME ": --match needs a pattern, such as 'session:*'; '*' means all keys\n", stderr);
        return EXIT_USAGE;
    }
    address.database = o->database;
    /* The default user may have more rights than the one meant, so the login must succeed. */
    address.auth_may_fail = false;
    if (address.user && !address.password)
        address.password = "";
    address.reply_ms = address.silence_ms = REPLY_MS;
    enum delete_result result = open_server(&job, &address, &link, &kind);
    link_close(&link);
    if (result != DELETE_DONE) {
        plain_printf(stderr, NAME ": %s\n", job.error);
        return EXIT_FAILURE;
    }
    return run_job(&job, &address, kind.is_node || o->cluster);
}
