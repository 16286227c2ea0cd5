/* tools.c - the tools of kvstash-cli (see tools.h).
 *
 * Process: kvstash-cli. Each tool has its flags (tool_options.h) and one function.
 */
#include "cli/tools.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/check/check.h"
#include "cli/delete/delete.h"
#include "cli/estimate/estimate.h"
#include "cli/move/move.h"
#include "cli/restore/restore.h"
#include "cli/restore/restore_member.h"
#include "cli/transfer/export.h"
#include "cli/transfer/import.h"
#include "cli/transfer/snapshot.h"
#include "cli/transfer/take_slots.h"
#include "cli/tool_options.h"
#include "lib/base/buf.h"
#include "lib/base/decimal.h"

enum { EXIT_USAGE = 2 };

static const struct tool {
    const char *name;
    const struct flag_table *flags;
    int operands_max;
    int (*run)(const struct tool_options *o, int count, char **operands); /* returns the exit status */
    bool is_internal; /* only servers run it */
} tools[] = {
    { "check", &check_flags, 1000, check_main, false },
    { "delete", &delete_flags, 0, delete_main, false },
    { "estimate", &estimate_flags, 1, estimate_main, false },
    { "export", &export_flags, 1, export_main, false },
    { "import", &import_flags, 1, import_main, false },
    { "move", &move_flags, 0, move_main, false },
    { "restore", &restore_flags, 1, restore_main, false },
    { "restore-member", &restore_member_flags, 1, restore_member_main, true },
    { "snapshot", &snapshot_flags, 1, snapshot_main, false },
    { "take-slots", &take_slots_flags, 1, take_slots_main, true },
};

void
tools_print_help(void)
{
    struct flag_table table = cli_flags;
    struct buf list = { 0 };
    for (size_t i = 0; i < sizeof tools / sizeof tools[0]; i++)
        if (!tools[i].is_internal)
            buf_printf(&list, "  %-21s %s\n", tools[i].flags->program, tools[i].flags->summary);
    buf_append_str(&list, "\nEach tool has --help. For interactive use, prefer redis-cli (redis-tools).\n\n");
    buf_append(&list, "", 1);
    table.first = buf_failed(&list) ? NULL : buf_head(&list);
    flag_print_help(&table, stdout);
    buf_destroy(&list);
}

static int
run(const struct tool *t, const struct cli_options *at, int count, char **words)
{
    struct tool_options o = { .at = *at, .database = at->database };
    o.at.database = 0;
    o.at.resp3 = o.at.json = false; /* the tools read version 2 of the protocol */
    char error[FLAG_ERROR_MAX];
    int first = flag_parse(t->flags, &o, count, words, error);
    int files = count - first + (o.file != NULL);
    if (first >= 0 && o.server && (files > 0 || o.fix)) {
        snprintf(error, sizeof error, "--server cannot be used with %s; see --help", o.fix ? "--fix" : "a file");
        first = -1;
    }
    if (first >= 0 && files > 0 && t->operands_max == 0) {
        snprintf(error, sizeof error, "unexpected argument '%.60s'; %s", words[first],
                 t->flags == &delete_flags ? "give the pattern with --match, and in quotes, or the shell expands it" : "see --help");
        first = -1;
    }
    if (first >= 0 && !o.at.help && ((files == 0 && !o.server && t->operands_max > 0) || files > t->operands_max)) {
        snprintf(error, sizeof error, "%s; see --help", files == 0 ? "missing file argument" : "too many files");
        first = -1;
    }
    if (first < 0) {
        fprintf(stderr, "%s: %s\n", t->flags->program, error);
        return EXIT_USAGE;
    }
    if (o.at.help) {
        flag_print_help(t->flags, stdout);
        return EXIT_SUCCESS;
    }
    char *named = (char *)o.file;
    int status = t->run(&o, files, named ? &named : words + first);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        perror("kvstash-cli: standard output");
        return EXIT_FAILURE;
    }
    return status;
}

/* RESTORE KEY TTL PAYLOAD is a command of the server, and -x takes its payload from standard input. The tool has one operand. */
static bool
is_restore_command(const struct cli_options *at, int count, char **words)
{
    int64_t ttl;
    if (count < 3 || strcmp(words[0], "restore") != 0)
        return false;
    if (words[1][0] != '-')
        return (words[2][0] != '-' && access(words[1], F_OK) != 0) || decimal_read(words[2], strlen(words[2]), &ttl);
    /* a key that begins with a dash, unless it is a flag of the tool that takes a number */
    struct tool_options o = { .at = *at };
    char error[FLAG_ERROR_MAX];
    return decimal_read(words[2], strlen(words[2]), &ttl) && flag_parse(&restore_flags, &o, 3, (char *[]){ words[0], words[1], words[2] }, error) < 0;
}

/* Is it -h, -p or -s with a value, in any of their forms? `next` is the word after it, or "". */
static bool
names_a_server(const char *word, const char *next)
{
    int64_t port;
    const bool is_long = strncmp(word, "--host", 6) == 0 || strncmp(word, "--port", 6) == 0 || strncmp(word, "--socket", 8) == 0;
    if (word[0] != '-' || word[1] != 'p')
        return is_long || (word[0] == '-' && (word[1] == 'h' || word[1] == 's') && (word[2] || next[0]));
    const char *value = word[2] ? word + 2 : next;
    return decimal_read(value, strlen(value), &port);
}

/* A server may have a command DELETE, by rename-command or a module. The tool begins with a flag, and has one that only it can mean.
 * A line that names a server after the word is the tool's too, because the command would go to another server. */
static bool
is_delete_command(int count, char **words)
{
    if (count < 1 || strcmp(words[0], "delete") != 0)
        return false;
    for (int i = 1; i < count; i++)
        if (names_a_server(words[i], i + 1 < count ? words[i + 1] : ""))
            return false;
    for (int i = 1; i < count && words[1][0] == '-'; i++)
        if (strcmp(words[i], "--match") == 0 || strncmp(words[i], "--match=", strlen("--match=")) == 0 ||
            strcmp(words[i], "--dry-run") == 0 || strcmp(words[i], "--help") == 0)
            return false;
    return true;
}

/* MOVE KEY DB is a command of the server, and its key may begin with a dash. The tool needs --to. */
static bool
is_move_command(const struct cli_options *at, int count, char **words)
{
    int64_t db;
    if (count < 1 || strcmp(words[0], "move") != 0)
        return false;
    return count < 2 || words[1][0] != '-' || at->stdin_argument || (count == 3 && decimal_read(words[2], strlen(words[2]), &db));
}

bool
tools_run(const struct cli_options *at, int count, char **operands, int *status)
{
    if (is_restore_command(at, count, operands) || is_delete_command(count, operands) || is_move_command(at, count, operands))
        return false;
    for (size_t i = 0; count > 0 && i < sizeof tools / sizeof tools[0]; i++) {
        if (strcmp(operands[0], tools[i].name) == 0) {
            *status = run(&tools[i], at, count, operands);
            return true;
        }
    }
    return false;
}
