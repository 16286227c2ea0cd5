/* region_list.c - see region_list.h. */
#include "master/start/region_list.h"

#include <stdio.h>

#include "lib/base/clock.h"
#include "master/start/regions.h"

#define MINUTE_MS 60000
#define LINE "%-9s %-8s %-22s %-44s %s\n"

static void
put_age(char text[32], int64_t ms)
{
    static const struct {
        const char *name;
        int64_t minutes;
    } units[] = {{"days", 24 * 60}, {"hours", 60}, {"minutes", 1}};
    int64_t minutes = ms / MINUTE_MS;
    unsigned i = 0;
    while (i < 2 && minutes < 2 * units[i].minutes)
        i++;
    snprintf(text, 32, "%ld %s", (long)(minutes / units[i].minutes), units[i].name);
}

/* Users' paths may have any bytes. */
static void
put_path(char text[1024], const char *path)
{
    snprintf(text, 1024, "%s", path[0] ? path : "(not recorded by an older version)");
    for (char *p = text; *p; p++)
        if ((unsigned char)*p < ' ' || *p == 0x7f)
            *p = '?';
}

static void
print_region(void *arg, const struct region_file *f)
{
    unsigned *count = arg;
    char size[32], age[32], server[48], path[1024], dir[1024];
    if ((*count)++ == 0)
        printf(LINE, "MEMORY", "AGE", "SERVER", "REGION", "DATA DIRECTORY");
    snprintf(size, sizeof size, "%lu MB", (unsigned long)(f->bytes >> 20));
    put_age(age, clock_wall_ms() - f->made_ms);
    if (f->served)
        snprintf(server, sizeof server, "runs, process %lu",
            (unsigned long)atomic_load(&f->header.master_pid));
    else
        snprintf(server, sizeof server, "%s", regions_is_orphaned(f) ? "orphaned" : "was killed");
    put_path(path, f->path);
    put_path(dir, f->home.dir);
    printf(LINE, size, age, server, path, dir);
}

void
region_list(const char *beside)
{
    unsigned count = 0;
    regions_each(beside, print_region, &count);
    if (count == 0)
        puts("there are no regions here");
}
