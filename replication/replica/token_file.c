/* token_file.c - see token_file.h. */
#include "replication/replica/token_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/topology/ancestry.h"
#include "lib/topology/data_token.h"

#define NAME "kvstash.token"
#define FORMER NAME ".former"
#define TEXT_MAX 4672

/* Copies the rest of the line that begins with this word, or "" if it does not fit in `size`
 * bytes. */
static void
read_line(const char *text, const char *word, char *to, size_t size)
{
    char begin[32];
    snprintf(begin, sizeof begin, "\n%s ", word);
    const char *line = strstr(text, begin);
    if (!line)
        return;
    line += strlen(begin);
    size_t n = strcspn(line, "\n");
    snprintf(to, size, "%.*s", (int)(n < size ? n : 0), line);
}

static bool
parse(struct token_file *f, const char *text)
{
    unsigned long token;
    if (sscanf(text, "promised %lu", &token) != 1)
        return false;
    f->promised = token;
    const char *more = strstr(text, "\nmanaged");
    f->managed = more != NULL;
    if (more)
        sscanf(more, "\nmanaged%*1[ ]%100[A-Za-z0-9._-]", f->group);
    unsigned long data, from, last_primary_token;
    more = strstr(text, "\ndata ");
    if (more && sscanf(more, "\ndata %lu %lu", &data, &from) == 2) {
        f->data = data;
        f->from = from;
    }
    more = strstr(text, "\nled ");
    if (more && sscanf(more, "\nled %lu", &last_primary_token) == 1)
        f->last_primary_token = last_primary_token;
    more = strstr(text, "\nwhole ");
    unsigned long ticket, offset, region = 0;
    char id[sizeof f->end.id] = "";
    if (more &&
        sscanf(more, "\nwhole %lu %lu %40[0-9a-f]%*1[ ]%16lx", &ticket, &offset, id, &region) >=
            3) {
        f->end.next = ticket;
        f->end.offset = offset;
        f->end.region = region;
        memcpy(f->end.id, id, sizeof id);
        more = strstr(text, "\nselected ");
        f->end.has_db = more && sscanf(more, "\nselected %9" SCNu32, &f->end.db) == 1;
    }
    f->restored = strstr(text, "\nrestored\n") != NULL;
    more = strstr(text, "\nargument ");
    if (more && f->restored)
        sscanf(more, "\nargument %16" SCNx64, &f->argument);
    f->copied = strstr(text, "\ncopied\n") != NULL;
    read_line(text, "engine", f->memory.etcd, sizeof f->memory.etcd);
    read_line(text, "engine-at", f->memory.etcd_at, sizeof f->memory.etcd_at);
    read_line(text, "members", f->memory.members, sizeof f->memory.members);
    read_line(text, "known-as", f->memory.known_as, sizeof f->memory.known_as);
    read_line(text, "sentinels", f->memory.sentinels, sizeof f->memory.sentinels);
    read_line(text, "receipts", f->memory.receipts, sizeof f->memory.receipts);
    read_line(text, "node", f->node, sizeof f->node);
    more = strstr(text, "\nwish ");
    if (more)
        sscanf(more, "\nwish %" SCNx64 " %" SCNd64, &f->desired.checksum, &f->desired.since_ms);
    more = strstr(text, "\nlist ");
    if (more)
        member_list_read(&f->list, more + strlen("\nlist "));
    more = strstr(text, "\nid ");
    if (more && f->list.version.token)
        sscanf(more, "\nid %16" SCNx64, &f->list.id);
    more = strstr(text, "\nancestry ");
    if (more)
        sscanf(more, "\nancestry %16" SCNx64 " %" SCNu64, &f->ancestry, &f->ancestry_since);
    if (!ancestry_is_valid(f->ancestry))
        f->ancestry = f->ancestry_since = 0;
    more = strstr(text, "\nleases ");
    if (more)
        sscanf(more, "\nleases %9" SCNu32, &f->memory.leases_ms);
    return f->promised <= DATA_TOKEN_MOST && f->data <= DATA_TOKEN_MOST &&
        f->last_primary_token <= DATA_TOKEN_MOST && f->list.version.token <= DATA_TOKEN_MOST;
}

static bool
read_named(struct token_file *f, const char *dir, const char *name)
{
    char path[PATH_MAX], text[TEXT_MAX] = "";
    *f = (struct token_file){0};
    snprintf(path, sizeof path, "%s/%s", dir, name);
    /* an open may fail with EMFILE, and a server without the file would then wait for a group */
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return true;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT;
    ssize_t n = read(fd, text, sizeof text - 1);
    close(fd);
    if (n < 0)
        return false;
    if (!parse(f, text)) {
        errno = EINVAL;
        return false;
    }
    return true;
}

static int
write_line(char *text, size_t size, const char *word, const char *line)
{
    return line[0] ? snprintf(text, size, "%s %s\n", word, line) : 0;
}

static bool
write_named(const struct token_file *f, const char *dir, const char *name)
{
    char path[PATH_MAX], aside[PATH_MAX], text[TEXT_MAX], list[MEMBER_LIST_LINE];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    snprintf(aside, sizeof aside, "%s/" NAME ".new", dir);
    int n = snprintf(text, sizeof text, "promised %lu\n", (unsigned long)f->promised);
    if (f->managed)
        n += snprintf(text + n, sizeof text - (size_t)n, "managed %s\n", f->group);
    if (f->data)
        n += snprintf(text + n, sizeof text - (size_t)n, "data %lu %lu\n", (unsigned long)f->data,
            (unsigned long)f->from);
    if (f->last_primary_token)
        n += snprintf(
            text + n, sizeof text - (size_t)n, "led %lu\n", (unsigned long)f->last_primary_token);
    if (f->end.next)
        n += snprintf(text + n, sizeof text - (size_t)n, "whole %lu %lu %s %016lx\n",
            (unsigned long)f->end.next, (unsigned long)f->end.offset, f->end.id,
            (unsigned long)f->end.region);
    if (f->restored)
        n += snprintf(text + n, sizeof text - (size_t)n, "restored\n");
    if (f->copied)
        n += snprintf(text + n, sizeof text - (size_t)n, "copied\n");
    n += write_line(text + n, sizeof text - (size_t)n, "engine", f->memory.etcd);
    n += write_line(text + n, sizeof text - (size_t)n, "engine-at", f->memory.etcd_at);
    n += write_line(text + n, sizeof text - (size_t)n, "members", f->memory.members);
    n += write_line(text + n, sizeof text - (size_t)n, "known-as", f->memory.known_as);
    n += write_line(text + n, sizeof text - (size_t)n, "sentinels", f->memory.sentinels);
    if (f->memory.leases_ms)
        n += snprintf(
            text + n, sizeof text - (size_t)n, "leases %" PRIu32 "\n", f->memory.leases_ms);
    if (f->desired.checksum)
        n += snprintf(text + n, sizeof text - (size_t)n, "wish %" PRIx64 " %" PRId64 "\n",
            f->desired.checksum, f->desired.since_ms);
    if (f->list.version.token)
        n += write_line(
            text + n, sizeof text - (size_t)n, "list", member_list_write(&f->list, list));
    if (f->list.id)
        n += snprintf(text + n, sizeof text - (size_t)n, "id %016" PRIx64 "\n", f->list.id);
    if (f->ancestry)
        n += snprintf(text + n, sizeof text - (size_t)n, "ancestry %" PRIx64 " %" PRIu64 "\n",
            f->ancestry, f->ancestry_since);
    if (f->restored && f->argument)
        n += snprintf(text + n, sizeof text - (size_t)n, "argument %" PRIx64 "\n", f->argument);
    n += write_line(text + n, sizeof text - (size_t)n, "receipts", f->memory.receipts);
    n += write_line(text + n, sizeof text - (size_t)n, "node", f->node);
    if (f->end.next && f->end.has_db)
        n += snprintf(text + n, sizeof text - (size_t)n, "selected %" PRIu32 "\n", f->end.db);
    int fd = open(aside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    bool ok = fd >= 0 && fd_write_all(fd, text, (size_t)n) && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return ok && rename(aside, path) == 0 && fd_sync_directory(dir);
}

bool
token_file_read(struct token_file *f, const char *dir)
{
    return read_named(f, dir, NAME);
}

bool
token_file_write(const struct token_file *f, const char *dir)
{
    return write_named(f, dir, NAME);
}

bool
token_memory_is_same(const struct token_memory *a, const struct token_memory *b)
{
    return strcmp(a->etcd, b->etcd) == 0 && strcmp(a->etcd_at, b->etcd_at) == 0 &&
        strcmp(a->members, b->members) == 0 && strcmp(a->known_as, b->known_as) == 0 &&
        strcmp(a->sentinels, b->sentinels) == 0 && a->leases_ms == b->leases_ms &&
        strcmp(a->receipts, b->receipts) == 0;
}

bool
token_file_check_end(const char *dir, uint64_t region)
{
    struct token_file f;
    if (!token_file_read(&f, dir))
        return false;
    if (f.end.next == 0 || f.end.region == 0 || f.end.region == region)
        return true;
    f.end = (struct token_end){0};
    return token_file_write(&f, dir);
}

bool
token_file_keep(const char *dir)
{
    struct token_file f;
    return token_file_read(&f, dir) && write_named(&f, dir, FORMER);
}

/* The server's promise stays, so it can replicate a live primary. */
bool
token_file_restore(const char *dir, uint64_t first, uint64_t argument)
{
    struct token_file f;
    if (!token_file_read(&f, dir))
        return false;
    data_token_restore(&f, (uint64_t)(clock_wall_ms() / 1000));
    f.from = first;
    f.argument = f.managed ? 0 : argument;
    return token_file_write(&f, dir);
}

bool
token_file_undo_restore(const char *dir, uint64_t last)
{
    struct token_file now, former;
    if (!token_file_read(&now, dir) || !now.restored || now.from <= last)
        return true; /* a server that cannot read the file does not vote */
    if (!read_named(&former, dir, FORMER) || (former.restored && former.from > last))
        former = (struct token_file){0};
    former.promised = now.promised; /* a vote during the load still binds */
    if (now.list.version.token != 0)
        former.list = now.list;
    return token_file_write(&former, dir);
}
