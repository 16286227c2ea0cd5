/* delete_cluster.c - see delete_cluster.h. */
#include "cli/delete/delete_cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/host_port.h"

#define FLAGS_MAX 128

struct node {
    char host[LINK_HOST_MAX];
    int64_t port;
    bool is_first;             /* it is reached as the user has said, maybe by a unix socket */
    bool is_listed_primary;    /* in the list of the node that was asked, */
    bool has_listed_slots;     /* with slots */
    bool is_primary;           /* by its own words */
    struct slot_claims claims; /* likewise */
};

struct delete_cluster {
    const struct link_address *first;
    struct node *nodes;
    size_t count;
    bool has_survey; /* `before` is that of the last pass's end */
    struct slot_survey before, after;
    struct slot_coverage coverage;
};

struct delete_cluster *
delete_cluster_create(const struct link_address *first)
{
    struct delete_cluster *c = calloc(1, sizeof *c);
    if (c)
        c->first = first;
    return c;
}

void
delete_cluster_destroy(struct delete_cluster *c)
{
    if (c)
        free(c->nodes);
    free(c);
}

/* node NULL: the first one. Close the link in either case. */
static enum delete_result
open_node(const struct delete_cluster *c, const struct node *node, struct delete_job *job,
    struct link *link)
{
    struct link_address address = *c->first;
    if (node && !node->is_first) {
        address.host = node->host;
        address.port = node->port;
        address.path = NULL;
    }
    if (link_open(link, &address))
        return DELETE_DONE;
    snprintf(job->error, sizeof job->error, "%s", link->error);
    return DELETE_AGAIN;
}

static enum delete_result
ask_for_nodes(const struct delete_cluster *c, const struct node *node, struct delete_job *job,
    struct resp_value **list)
{
    struct link link;
    *list = NULL;
    enum delete_result result = open_node(c, node, job, &link);
    if (result == DELETE_DONE)
        result = delete_ask(job, &link, 2, (const char *[]){"CLUSTER", "NODES"}, RESP_BULK, list);
    link_close(&link);
    return result;
}

static enum delete_result
fail_with_line(struct delete_job *job, const char *line)
{
    snprintf(job->error, sizeof job->error, "CLUSTER NODES has an unexpected line: %.200s", line);
    return DELETE_FAILED;
}

/* ---- who is there ---------------------------------------------------------------------------- */

static bool
has_flag(const char *line, const char *flag)
{
    char flags[FLAGS_MAX] = "";
    sscanf(line, "%*s %*s %127s", flags);
    for (char *rest = flags; rest;)
        if (strcmp(strsep(&rest, ","), flag) == 0)
            return true;
    return false;
}

/* "id host:port@bus flags primary ping pong epoch link slots..." */
static bool
read_node(const char *line, bool is_from_first, struct node *node)
{
    char address[LINK_HOST_MAX], slot[2];
    int fields = sscanf(line, "%*s %255[^@ ]%*s %*s %*s %*s %*s %*s %*s %1[0-9]", address, slot);
    if (fields < 1)
        return false;
    const struct host_port at = host_port_split(address);
    *node = (struct node){.port = at.port ? strtol(at.port, NULL, 10) : 0,
        .is_first = is_from_first && has_flag(line, "myself"),
        .is_listed_primary = has_flag(line, "master"),
        .has_listed_slots = fields == 2};
    return at.port && (at.written_len == 0 || host_port_copy_host(&at, node->host, LINK_HOST_MAX));
}

static enum delete_result
take_nodes(struct delete_cluster *c, struct delete_job *job, char *list, bool is_from_first)
{
    size_t lines = 1;
    for (const char *at = list; (at = strchr(at, '\n')); at++)
        lines++;
    free(c->nodes);
    c->count = 0;
    if (!(c->nodes = calloc(lines, sizeof *c->nodes))) {
        snprintf(job->error, sizeof job->error, "out of memory");
        return DELETE_FAILED;
    }
    while (list) {
        const char *line = strsep(&list, "\n");
        struct node *node = &c->nodes[c->count];
        if (!*line || has_flag(line, "handshake"))
            continue;
        if (!read_node(line, is_from_first, node))
            return fail_with_line(job, line);
        c->count += node->has_listed_slots || !has_flag(line, "fail");
    }
    return DELETE_DONE;
}

static enum delete_result
list_nodes(struct delete_cluster *c, struct delete_job *job)
{
    struct resp_value *list;
    enum delete_result result = ask_for_nodes(c, NULL, job, &list);
    const bool is_from_first = result == DELETE_DONE;
    for (size_t i = 0; i < c->count && result == DELETE_AGAIN; i++)
        if (!c->nodes[i].is_first)
            result = ask_for_nodes(c, &c->nodes[i], job, &list);
    if (result == DELETE_DONE)
        result = take_nodes(c, job, list->text, is_from_first);
    resp_value_destroy(list);
    return result;
}

/* ---- what they serve ------------------------------------------------------------------------- */

/* Only a node's own line is up to date, and names its open slots. */
static enum delete_result
survey_node(struct delete_cluster *c, struct node *node, struct delete_job *job)
{
    struct resp_value *list;
    enum delete_result result = ask_for_nodes(c, node, job, &list);
    if (result != DELETE_DONE)
        return result == DELETE_AGAIN && !node->has_listed_slots ? DELETE_DONE : result;
    for (char *rest = list->text; rest && !node->is_primary && result == DELETE_DONE;) {
        const char *line = strsep(&rest, "\n");
        node->is_primary = has_flag(line, "myself") && has_flag(line, "master");
        if (node->is_primary && !slot_survey_add(&c->after, line, &node->claims))
            result = fail_with_line(job, line);
    }
    resp_value_destroy(list);
    if (node->is_primary || !node->has_listed_slots)
        return result;
    snprintf(
        job->error, sizeof job->error, "%s:%d is no longer a primary", node->host, (int)node->port);
    return DELETE_AGAIN;
}

/* Fills `after`. */
static enum delete_result
survey_cluster(struct delete_cluster *c, struct delete_job *job)
{
    enum delete_result result = list_nodes(c, job);
    memset(&c->after, 0, sizeof c->after);
    for (size_t i = 0; i < c->count && result == DELETE_DONE; i++)
        if (c->nodes[i].is_listed_primary)
            result = survey_node(c, &c->nodes[i], job);
    return result;
}

/* ---- a pass ---------------------------------------------------------------------------------- */

static enum delete_result
scan_primaries(struct delete_cluster *c, struct delete_job *job)
{
    enum delete_result result = DELETE_DONE;
    for (size_t i = 0; i < c->count && result == DELETE_DONE; i++) {
        struct link link;
        if (!c->nodes[i].is_primary)
            continue;
        result = open_node(c, &c->nodes[i], job, &link);
        if (result == DELETE_DONE)
            result = delete_scan(job, &link, &c->nodes[i].claims);
        link_close(&link);
    }
    return result;
}

enum delete_result
delete_cluster_pass(struct delete_cluster *c, struct delete_job *job, bool *is_complete)
{
    enum delete_result result = c->has_survey ? DELETE_DONE : survey_cluster(c, job);
    c->before = c->after;
    job->redirected = (struct slot_set){0};
    if (result == DELETE_DONE)
        result = scan_primaries(c, job);
    if (result == DELETE_DONE)
        result = survey_cluster(c, job);
    c->has_survey = result == DELETE_DONE;
    if (c->has_survey)
        *is_complete = slot_coverage_add(&c->coverage, &c->before, &c->after, &job->redirected);
    else /* a primary may have lost deletions */
        memset(&c->coverage, 0, sizeof c->coverage);
    return result;
}
