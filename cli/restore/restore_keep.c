/* restore_keep.c - see restore_keep.h. */
#include "cli/restore/restore_keep.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/plain.h"
#include "cli/transfer/snapshot.h"
#include "lib/base/kept.h"

/* dump.rdb.kept-20261220-094226, as a server names the data that it does not load. */
static void
name_beside(char path[PATH_MAX], const char *backup)
{
    const bool is_input = strcmp(backup, "/dev/stdin") == 0; /* /dev outlasts no reboot */
    const char *slash = is_input ? NULL : strrchr(backup, '/');
    char name[PATH_MAX];
    snprintf(name, sizeof name, "%.*sdump.rdb", slash ? (int)(slash - backup) + 1 : 0, backup);
    /* if no name is free, the save refuses the last one */
    kept_new_name(AT_FDCWD, name, KEPT_FILE, time(NULL), NULL, path, PATH_MAX);
}

static bool
save(struct restore_servers *s, const struct tool_options *o, char *path)
{
    /* A member's --restore-from runs the tool, and the server has neither option. */
    const char *remedy = o->members
        ? "make room in the data directory, or start without --restore-from and run kvstash-cli "
          "restore, which can keep them elsewhere"
        : o->to ? "name another directory with --dir, or use --no-keep"
                : "name a new file with --keep, or use --no-keep";
    if (access(path, F_OK) == 0)
        return restore_servers_fail(s, "%s exists: %s", path, remedy);
    if (snapshot_main(o, 1, &path) != EXIT_SUCCESS)
        return restore_servers_fail(s, "the former data cannot be kept: %s", remedy);
    plain_printf(stderr, "the former data are kept as %s\n", path);
    return true;
}

static bool
save_shard(struct restore_servers *s, const struct tool_options *o,
    const struct restore_server *server, const char *path)
{
    struct tool_options there = restore_servers_options(o, server);
    char own[PATH_MAX + sizeof server->name + 1];
    there.cluster = false;
    snprintf(own, sizeof own, "%s-%s", path, server->name);
    return save(s, &there, own);
}

bool
restore_keep(struct restore_servers *s, const struct tool_options *o, const char *backup)
{
    char path[PATH_MAX];
    unsigned marked = 0;
    if (o->keep)
        snprintf(path, sizeof path, "%s", o->keep);
    else
        name_beside(path, backup);
    for (unsigned i = 0; i < s->count; i++)
        marked += s->all[i].marked;
    if (marked == 0)
        return save(s, o, memcpy(s->kept, path, sizeof path));
    plain_printf(stderr, "an earlier restore was interrupted; its incomplete data are not kept\n");
    for (unsigned i = 0; i < s->count; i++)
        if (!s->all[i].marked && !save_shard(s, o, &s->all[i], path))
            return false;
    return true;
}
