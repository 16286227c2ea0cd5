/* import.c - kvstash-cli import (see import.h): items from a source (source.h) through the filter to the server (import_pipe.h).
 *
 * An end by a signal, by the server or by the connection leaves a state file (import_state.h), with which --resume goes on; so
 * does kill -9. When all is done the file goes.
 */
#include "cli/transfer/import.h"

#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "cli/transfer/command_filter.h"
#include "cli/transfer/import_expiries.h"
#include "cli/transfer/import_pipe.h"
#include "cli/interrupt.h"
#include "cli/plain.h"
#include "cli/transfer/source.h"
#include "lib/base/keyslot.h"
#include "lib/base/slot_set.h"
#include "lib/format/rdb_module.h"

enum { EXIT_USAGE = 2 };

struct import {
    bool is_marked; /* by what the file has had so far, a restore is unfinished */
    const struct tool_options *o;
    const char *path;
    char rejects[PATH_MAX];
    struct filter filter;
    struct slot_set slots; /* of --slots; the filter points here */
    struct source *source;
    struct import_state state;
    struct import_pipe pipe;
    struct command_filter commands;
    struct progress progress;
    uint64_t resume_at, filtered, unreadable;
    struct import_expiries expiries;
    uint64_t split_rules; /* of time series, whose two keys are in different slots */
    int64_t begun_ns;
};

/* ---- the run -------------------------------------------------------------------------------------------------------------------- */

bool
import_splits_rule(const struct item *item)
{
    struct rdb_scratch scratch = { 0 };
    struct rdb_string source;
    bool elsewhere = item_is_series(item) && rdb_module_series_source(rdb_read_of(item->value.data, 0, item->value.len), &source, &scratch) &&
                     keyslot_of(rdb_string_bytes(&source), source.len) != keyslot_of(item->key.data, item->key.len);
    rdb_scratch_free(&scratch);
    return elsewhere;
}

static bool
put_command(struct import *m, const struct item *item)
{
    import_expiries_follow(&m->expiries, item);
    return import_pipe_put(&m->pipe, item);
}

/* A command of a log, if all its keys are asked for. */
static bool
take_command(struct import *m, const struct item *item, const char **why)
{
    struct link_address address = cli_address(&m->o->at);
    if (filter_wants_types(&m->filter)) {
        *why = "an append-only file cannot be filtered by type: omit --type, or load the file into a server and export from there";
        return false;
    }
    if ((!filter_wants_names(&m->filter) && m->filter.slots == NULL) || filter_is_bracket(item))
        return put_command(m, item);
    switch (command_filter_match(&m->commands, &address, &m->filter, item)) {
    case COMMAND_FILTER_TAKEN:
        return put_command(m, item);
    case COMMAND_FILTER_LEFT:
        m->filtered++;
        return true;
    case COMMAND_FILTER_BETWEEN:
        return import_pipe_reject(&m->pipe, item, "the command affects both selected and excluded keys, or the whole database");
    case COMMAND_FILTER_LOST:
        *why = m->commands.error;
        return false;
    }
    return false;
}

/* A log has the mark and the receipts of a restore, and users, which a server takes only from its primary. */
static bool
skips_restore_step(struct import *m, const struct item *item)
{
    m->is_marked = item_leaves_mark(item, m->is_marked);
    return item_reserved(item) != RESERVED_NONE;
}

/* One item, or a line that cannot be read. False: the end, with *why, or NULL if all is done. */
static bool
take(struct import *m, struct item *item, const char **why)
{
    enum source_result result = m->source->next(m->source, item);
    *why = result == SOURCE_FAILED ? m->source->error : result == SOURCE_END ? NULL : m->pipe.error;
    if (result == SOURCE_END || result == SOURCE_FAILED)
        return false;
    if ((result == SOURCE_ITEM && skips_restore_step(m, item)) || item->place <= m->resume_at)
        return true;
    if (result == SOURCE_SKIPPED) {
        m->unreadable++;
        return import_pipe_reject(&m->pipe, NULL, m->source->error);
    }
    if (!filter_takes(&m->filter, item)) {
        m->filtered++;
        return true;
    }
    if (filter_cuts(&m->filter, item))
        return import_pipe_reject(&m->pipe, item, FILTER_CUTS);
    m->split_rules += m->o->cluster && import_splits_rule(item);
    if (item->kind == ITEM_KEY && m->source->is_base && import_pipe_is_expired(&m->pipe, item))
        import_expiries_add_key(&m->expiries, item);
    if (item->kind != ITEM_COMMAND)
        return import_pipe_put(&m->pipe, item);
    return take_command(m, item, why);
}

/* NULL: all is done. */
static const char *
run(struct import *m)
{
    struct item item = { 0 };
    const char *why = NULL;
    char extra[64];
    while (take(m, &item, &why)) {
        snprintf(extra, sizeof extra, "%" PRIu64 " keys", m->pipe.counts.keys);
        progress_at(&m->progress, item.place, extra);
        if (interrupt_seen()) {
            import_pipe_drain(&m->pipe);
            return "interrupted";
        }
    }
    if (!m->pipe.stopped && !import_pipe_drain(&m->pipe) && why == NULL)
        why = m->pipe.error;
    if (why == NULL && m->is_marked)
        snprintf(m->source->warning, SOURCE_ERROR_MAX, ITEM_MARK_TEXT);
    return why;
}

/* ---- what is told --------------------------------------------------------------------------------------------------------------- */

static void
tell_number(uint64_t number, const char *what)
{
    if (number > 0)
        plain_printf(stderr, "  %" PRIu64 " %s\n", number, what);
}

static void
tell(const struct import *m)
{
    const struct import_counts *c = &m->pipe.counts;
    double seconds = (double)(clock_ns() - m->begun_ns) / 1e9;
    plain_printf(stderr, "%s: %" PRIu64 " keys", m->path, c->keys);
    if (c->functions > 0)
        plain_printf(stderr, ", %" PRIu64 " function libraries", c->functions);
    if (c->indexes > 0)
        plain_printf(stderr, ", %" PRIu64 " search indexes", c->indexes);
    if (c->commands > 0)
        plain_printf(stderr, ", %" PRIu64 " commands", c->commands);
    plain_printf(stderr, " in %.1f s (%.0f/s)\n", seconds, (double)(c->keys + c->commands) / (seconds > 0.001 ? seconds : 0.001));
    tell_number(c->existing, m->o->skip_existing ? "left out: already present" : "rejected: already present");
    tell_number(c->rejected - (m->o->skip_existing ? 0 : c->existing) - m->unreadable, "rejected by the server");
    tell_number(m->unreadable, "cannot be read");
    tell_number(c->expired, "left out: already expired");
    tell_number(m->filtered, "left out: excluded by a filter");
    tell_number(c->doubtful, "were sent by an earlier run but not acknowledged: the keys exist, and commands were applied once or twice");
    tell_number(m->expiries.late, "commands came after their key's expiry time had passed, so such keys may be missing or wrong. To keep them, load "
                         "the file into a server and import from there");
    if (m->expiries.cannot_ask)
        plain_printf(stderr, "  the server did not answer COMMAND, so only the first key of each command was checked for a passed expiry time\n");
    tell_number(m->split_rules, "compaction rules join time series in different slots, and end when these are on different nodes: give both "
                                "keys one hash tag with RENAME on the source server, and import again");
    if (m->pipe.timeless > 0)
        plain_printf(stderr, "  %" PRIu64 " hashes or sets without their field expiry times, which the server does not support; the first is %s\n", m->pipe.timeless,
                     m->pipe.first_timeless);
    if (c->rejected > 0)
        plain_printf(stderr, "  rejected items and the reasons are listed in %s\n", m->rejects);
    if (m->source->warning[0] != '\0')
        plain_printf(stderr, "kvstash-cli: %s\n", m->source->warning);
    if (m->source->note[0] != '\0')
        plain_printf(stderr, "kvstash-cli: %s\n", m->source->note);
}

static int
end(struct import *m, const char *why)
{
    progress_end(&m->progress);
    if (why != NULL)
        plain_printf(stderr, "kvstash-cli: %s\nkvstash-cli: the import is not complete; %s\n", why, m->pipe.refused && m->pipe.counts.commands > 0
                     ? "commands after the refused one may have been run already: empty the server and start again"
                     : "run `kvstash-cli import --resume` with the same file and filters to continue");
    tell(m);
    bool complete = why == NULL && m->pipe.counts.rejected + m->pipe.timeless + m->split_rules + m->expiries.late == 0 && m->source->warning[0] == '\0';
    return complete ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* ---- beginning -------------------------------------------------------------------------------------------------------------------- */

static void
name_beside(char name[PATH_MAX], const char *given, const char *path, const char *end_of_name)
{
    if (given != NULL)
        snprintf(name, PATH_MAX, "%s", given);
    else
        snprintf(name, PATH_MAX, "%.*s%s", PATH_MAX - 32, path, end_of_name);
}

static int
import(struct import *m)
{
    char state[PATH_MAX], error[FILE_MAP_ERROR_MAX];
    name_beside(state, m->o->state, m->path, ".import-state");
    name_beside(m->rejects, m->o->rejects, m->path, ".import-rejects");
    if (!import_state_open(&m->state, state, m->source->fingerprint, m->o->resume, error)) {
        plain_printf(stderr, "kvstash-cli: %s\n", error);
        return EXIT_FAILURE;
    }
    if (!m->o->resume)
        unlink(m->rejects); /* of an earlier import */
    m->resume_at = m->state.done;
    m->expiries = (struct import_expiries){ .address = cli_address(&m->o->at) };
    m->begun_ns = clock_ns();
    int status = EXIT_FAILURE;
    bool finished = !m->o->resume; /* nothing to go on with if nothing begins */
    if (import_pipe_begin(&m->pipe, m->o, &m->state, m->rejects)) {
        progress_begin(&m->progress, "import", PROGRESS_BYTES, m->resume_at, m->source->total, m->o->quiet);
        const char *why = run(m);
        import_state_write(&m->state);
        status = end(m, why);
        finished = why == NULL;
    } else {
        plain_printf(stderr, "kvstash-cli: %s\n", m->pipe.error);
    }
    import_pipe_end(&m->pipe);
    command_filter_close(&m->commands);
    import_expiries_clear(&m->expiries);
    import_state_close(&m->state, finished);
    return status;
}

static bool
is_about_functions(const struct item *item)
{
    return item->kind == ITEM_FUNCTION || (item->kind == ITEM_COMMAND && item->argc > 0 && item_word_is(item->argv, "function"));
}

/* -n in front of the tool's name selects nothing. False with a sentence in error: the import would write to another database. */
static bool
stays_in_database(const struct import *m, const char *file, char *error)
{
    struct source *s = source_open(file, false, error);
    struct item item = { 0 };
    enum source_result got;
    bool stays = s != NULL;
    while (stays && (got = s->next(s, &item)) != SOURCE_END && got != SOURCE_FAILED) {
        const bool has_expired = item.kind == ITEM_KEY && item.expires_ms >= 0 &&
            item.expires_ms < clock_wall_ms();
        stays = got == SOURCE_SKIPPED || has_expired || is_about_functions(&item) ||
            item.db == (uint64_t)m->o->database || !filter_takes(&m->filter, &item);
        if (!stays)
            snprintf(error, SOURCE_ERROR_MAX, "%.300s has keys of database %" PRIu64 ", and -n does not move them: leave it out, or select "
                     "databases with import --db. Nothing was changed", m->path, item.db);
    }
    source_close(s);
    return stays;
}

int
import_main(const struct tool_options *o, int count, char **paths)
{
    struct import m = { .o = o, .path = paths[0] };
    char error[SOURCE_ERROR_MAX];
    (void)count;
    if (o->replace && o->skip_existing) {
        plain_printf(stderr, "kvstash-cli import: --replace and --skip-existing cannot be used together\n");
        return EXIT_USAGE;
    }
    if (!filter_make(&m.filter, o, error)) {
        plain_printf(stderr, "kvstash-cli import: %s\n", error);
        return EXIT_USAGE;
    }
    if (o->slots != NULL && !slot_set_read(&m.slots, o->slots, strlen(o->slots))) {
        plain_printf(stderr, "kvstash-cli import: --slots is '%.60s': must be slots and ranges, such as 0-5460,7000\n", o->slots);
        return EXIT_USAGE;
    }
    m.filter.slots = o->slots != NULL ? &m.slots : NULL;
    const char *file = paths[0];
    if (strcmp(file, "-") == 0) {
        m.path = "standard-input"; /* names the files beside it */
        file = file_of_input(error);
    }
    m.source = file != NULL && (o->database == 0 || stays_in_database(&m, file, error)) ? source_open(file, false, error) : NULL;
    if (m.source == NULL) {
        plain_printf(stderr, "kvstash-cli: %s\n", error);
        return EXIT_FAILURE;
    }
    interrupt_catch();
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes to a connection that the server has closed */
    int status = import(&m);
    source_close(m.source);
    return status;
}
