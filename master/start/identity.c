/* identity.c - the file kvstash.id (see identity.h).
 *
 * Process: master. Locks: the data directory's. Crash: a new file takes the old one's place by rename.
 */
#include "master/start/identity.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "shm/shm_dir_location.h"

#define HEX "0123456789abcdef"

static bool
fail(struct shm_error *e, const char *path, const char *what, const char *remedy)
{
    int error = errno;
    snprintf(e->text, sizeof e->text, "cannot %s %.300s, which identifies the data directory: %s; %s", what, path, strerror(error), remedy);
    errno = error;
    return false;
}

/* The next line, if it fits; what is longer was not written by us. */
static void
take_line(char **text, char *line, size_t size)
{
    char *begin = strsep(text, "\n");
    snprintf(line, size, "%s", begin && strlen(begin) < size ? begin : "");
}

bool
identity_read(struct identity *id, const char *dir, struct shm_error *e)
{
    char path[PATH_MAX], text[sizeof *id + 8] = "", *rest = text;
    *id = (struct identity){.lineage = ""};
    snprintf(path, sizeof path, "%s/kvstash.id", dir);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return true;
    ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof text - 1);
    if (fd >= 0)
        close(fd);
    if (n < 0)
        return fail(e, path, "read", "make it readable by the server's user");
    take_line(&rest, id->lineage, sizeof id->lineage);
    take_line(&rest, id->region, sizeof id->region);
    take_line(&rest, id->path, sizeof id->path);
    take_line(&rest, id->served, sizeof id->served);
    if (strspn(id->lineage, HEX) != sizeof id->lineage - 1)
        *id = (struct identity){.lineage = ""};
    return true;
}

static void
describe(struct identity *id, const struct shm_region *r)
{
    const struct shm_header_sh *h = r->header;
    char *absolute = realpath(r->path, NULL);
    *id = (struct identity){.lineage = ""};
    for (unsigned i = 0; i < sizeof h->lineage; i++)
        snprintf(id->lineage + 2 * i, 3, "%02x", h->lineage[i]);
    snprintf(id->region, sizeof id->region, "%016lx", (unsigned long)h->hash_seed);
    if (absolute && strlen(absolute) < sizeof id->path)
        strcpy(id->path, absolute);
    free(absolute);
    strcpy(id->served, "served");
}

static bool
replace(const struct identity *now, const char *dir, struct shm_error *e)
{
    char path[PATH_MAX], aside[PATH_MAX + 8], text[sizeof *now + 8];
    snprintf(path, sizeof path, "%s/kvstash.id", dir);
    snprintf(aside, sizeof aside, "%s.new", path);
    int n = snprintf(text, sizeof text, "%s\n%s\n%s\n%s%s", now->lineage, now->region, now->path, now->served, now->served[0] ? "\n" : "");
    int fd = open(aside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    bool ok = fd >= 0 && fd_write_all(fd, text, (size_t)n) && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return (ok && rename(aside, path) == 0 && fd_sync_directory(dir)) || fail(e, path, "write", "check permissions and free disk space");
}

bool
identity_write(const struct shm_region *r, const char *dir, struct shm_error *e)
{
    struct identity now, was;
    describe(&now, r);
    if (!identity_read(&was, dir, e))
        return false;
    if (memcmp(&was, &now, sizeof now) == 0)
        return true;
    if (replace(&now, dir, e))
        return true;
    if (!fd_is_disk_full(errno))
        return false;
    log_warning("%s. The server starts without it, but cannot save until the disk has room", e->text);
    shm_dir_location(r->header)->nameless = 1;
    return true;
}

bool
identity_ended(const char *dir)
{
    struct identity id;
    struct shm_error e;
    const bool known = identity_read(&id, dir, &e);
    if (known && !id.served[0])
        return false;
    id.served[0] = '\0';
    if (known && replace(&id, dir, &e))
        return true;
    log_warning("%s. The next start will wrongly report that this shutdown was not clean", e.text);
    return false;
}

enum identity_says
identity_compare(const struct identity *id, const struct shm_header_sh *h)
{
    uint8_t lineage[16];
    char seed[sizeof id->region];
    snprintf(seed, sizeof seed, "%016lx", (unsigned long)h->hash_seed);
    if (!identity_lineage(id, lineage) || memcmp(lineage, h->lineage, sizeof lineage) != 0)
        return IDENTITY_STRANGE;
    return id->region[0] && strcmp(id->region, seed) != 0 ? IDENTITY_LEFT_BEHIND : IDENTITY_KNOWN;
}

bool
identity_lineage(const struct identity *id, uint8_t lineage[16])
{
    for (unsigned i = 0; id->lineage[0] && i < 16; i++)
        sscanf(id->lineage + 2 * i, "%2hhx", &lineage[i]);
    return id->lineage[0] != '\0';
}
