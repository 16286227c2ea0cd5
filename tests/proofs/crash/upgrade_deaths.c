/* upgrade_deaths.c - die at every point of a region's upgrade (shm/shm_upgrade.h), and upgrade again.
 *
 *     upgrade_deaths REGION WORKERS
 *
 * REGION is the file that a server of the released version left, with so many workers; it stays as it is. Each death is one of a
 * process that upgrades a copy. Whoever comes next finds all keys, and a whole region.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runtime/server/control.h"
#include "runtime/server/control_carryover.h"
#include "shm/shm_check.h"
#include "shm/shm_crash.h"
#include "shm/shm_page.h"
#include "shm/tx/shm_recover.h"
#include "shm/shm_upgrade.h"
#include "runtime/value/type_value.h"

#define COPY "/dev/shm/kvstash-upgrade-deaths"
#define POINTS_MAX 100

static void
fail(const char *what, const char *why)
{
    fprintf(stderr, "%s: %s\n", what, why);
    unlink(COPY);
    exit(1);
}

/* A copy with the same holes. */
static void
copy(const char *from)
{
    int in = open(from, O_RDONLY), out = open(COPY, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    struct stat st;
    if (in < 0 || out < 0 || fstat(in, &st) != 0 || ftruncate(out, st.st_size) != 0)
        fail(from, "cannot be copied");
    for (off_t at = lseek(in, 0, SEEK_DATA); at >= 0; at = lseek(in, at, SEEK_DATA)) {
        off_t end = lseek(in, at, SEEK_HOLE);
        lseek(out, at, SEEK_SET);
        while (at < end)
            if (sendfile(out, in, &at, (size_t)(end - at)) <= 0)
                fail(COPY, "no room");
    }
    close(in);
    close(out);
}

/* Does what a start does. `die`: at this point of the upgrade; 0: not at all. Returns the number of keys. */
static uint64_t
start(unsigned workers, uint64_t die)
{
    struct shm_region r;
    struct shm_error e;
    struct shm_check_result result = {0};
    if (!shm_region_attach(&r, COPY, &e))
        fail("attach", e.text);
    if (r.header->core_version < SHM_CORE_CONVERTED) {
        shm_recover_all(&r);
        shm_region_reset_locks(&r);
        shm_crash_arm(die);
        bool done = r.header->core_version < SHM_CORE_COMMON
            ? shm_upgrade(&r, control_bytes(workers, r.databases), control_carryover_copy, &e)
            : shm_page_renew(&r, control_bytes(workers, r.databases), control_carryover_copy, &e);
        if (!done)
            fail("upgrade", e.text);
        shm_crash_arm(0);
    }
    if (!shm_check_region(&r, type_value_check, &result))
        fail("check", result.first);
    shm_region_close(&r, false);
    return result.keys;
}

int
main(int argc, char **argv)
{
    uint64_t keys, n = 1;
    int status;
    if (argc != 3)
        fail("usage", "upgrade_deaths REGION WORKERS");
    unsigned workers = (unsigned)atoi(argv[2]);
    type_value_init();
    copy(argv[1]);
    keys = start(workers, 0);
    for (; n < POINTS_MAX; n++) {
        copy(argv[1]);
        pid_t pid = fork();
        if (pid == 0) {
            start(workers, n);
            _exit(0);
        }
        if (pid < 0 || waitpid(pid, &status, 0) != pid)
            fail("fork", "no process");
        if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL)
            break;
        if (start(workers, 0) != keys)
            fail("after a death", "another number of keys");
    }
    unlink(COPY);
    if (keys == 0 || n < 5 || status != 0)
        fail("upgrade_deaths", "no death, or no key: nothing was tested");
    printf("%lu keys through %lu deaths\n", (unsigned long)keys, (unsigned long)n - 1);
    return 0;
}
