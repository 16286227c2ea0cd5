/* notices.c - see notices.h. */
#include "master/start/notices.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/fallback.h"
#include "lib/base/log/log.h"
#include "lib/base/text.h"
#include "lib/web/listen_address.h"
#include "master/settings/users.h"
#include "master/start/limits.h"
#include "master/start/region_open.h"
#include "runtime/exec/load_foreign.h"
#include "runtime/server/limit.h"
#include "shm/alloc/shm_back.h"
#include "shm/alloc/shm_hollow.h"

#define NOTABLE_PART 8u /* a region that lacks less of what the limits allow is at its limit */

/* Does `bind` have an address that is not a loopback address? */
static bool
is_reachable(const char *bind)
{
    char addresses[PARAM_TEXT_MAX], *save = NULL;
    snprintf(addresses, sizeof addresses, "%s", bind);
    for (const char *a = strtok_r(addresses, " ", &save); a; a = strtok_r(NULL, " ", &save)) {
        a += a[0] == '-' && a[1];
        if (strncmp(a, "127.", 4) != 0 && strcmp(a, "::1") != 0 && strcmp(a, "localhost") != 0)
            return true;
    }
    return false;
}

void
notices_settings(const struct settings *s)
{
    char text[SETTINGS_ERROR_MAX];
    size_t at = 0;
    int id = 0;
    if (s->passed_over[0])
        log_warning("%s: ignored, as are all other settings that only the new binary supports",
            s->passed_over);
    for (const char *v = settings_stranger(&at); v; v = settings_stranger(&at))
        log_warning("the environment variable %.*s matches no setting and is ignored",
            (int)strcspn(v, "="), v);
    for (unsigned i = 0; i < s->warnings; i++)
        log_warning("%s", s->warning[i]);
    while (settings_idle(s, &id, text))
        log_warning("%s", text);
    for (id = 0; id < PARAM_COUNT; id++) {
        const char *value = params[id].text >= 0 ? settings_text(s, (enum param_id)id) : "";
        if (text_first_invalid(value, strlen(value)) < strlen(value))
            log_warning("%s: %s has bytes that are not UTF-8 (is the file in cp1252?): clients "
                        "must send exactly the same bytes",
                s->where[id], params[id].name);
    }
    if (load_foreign_is_named(
            &(struct load_foreign){.module = "array"}, settings_text(s, PARAM_RDB_SKIP_MODULES)))
        log_warning("%s: rdb-skip-modules names array, but arrays are now loaded. If an older "
                    "version has skipped some on this replica, they are missing until a "
                    "full sync: send REPLICAOF NO ONE, then REPLICAOF again. If it has skipped "
                    "some in the append-only file, a load brings them back until BGREWRITEAOF",
            s->where[PARAM_RDB_SKIP_MODULES]);
    if (config_fsync(&s->values) != settings_number(s, PARAM_APPENDFSYNC))
        log_warning("%s: appendfsync always has no effect without appendonly yes",
            s->where[PARAM_APPENDFSYNC]);
    if (users_file_warning()[0])
        log_warning("%s", users_file_warning());
    if (s->source[PARAM_REQUIREPASS] != SETTINGS_DEFAULT && !settings_text(s, PARAM_REQUIREPASS)[0])
        log_warning("%s: requirepass is empty: anyone can connect without a password",
            s->where[PARAM_REQUIREPASS]);
}

void
notices_status_page(const struct settings *s)
{
    const char *where = settings_text(s, PARAM_PROMETHEUS_LISTEN);
    if (where[0])
        log_notice("status page: %s://%s/ (metrics at /metrics)",
            settings_number(s, PARAM_PROMETHEUS_TLS) ? "https" : "http", where);
}

void
notices_metrics_access(const struct settings *s)
{
    char address[PARAM_TEXT_MAX];
    const char *where = settings_text(s, PARAM_PROMETHEUS_LISTEN);
    if (!where[0])
        return;
    listen_address_split(where, address);
    if (!users_are_open() || !is_reachable(address))
        return;
    if (settings_number(s, PARAM_PROTECTED_MODE) && settings_number(s, PARAM_PROMETHEUS_TLS) &&
        settings_number(s, PARAM_TLS_AUTH_CLIENTS))
        return; /* clients show a certificate instead */
    if (settings_number(s, PARAM_PROTECTED_MODE))
        log_notice("there is no password, so metrics are shown to this machine only "
                   "(protected-mode): set one with requirepass");
    else
        log_warning("there is no password, and protected-mode is no: anyone who can reach %s can "
                    "read metrics, keys and the slow log",
            where);
}

void
notices_client_access(const struct settings *s, bool only_testing)
{
    int64_t port = settings_number(s, settings_number(s, PARAM_PORT) ? PARAM_PORT : PARAM_TLS_PORT);
    if (users_override_requirepass(s) && !settings_number(s, PARAM_ACL_REPLICATE))
        log_warning("%s: requirepass has no effect on clients, because the line `user default` has "
                    "another password: remove one of the two, or correct that line",
            s->where[PARAM_REQUIREPASS]);
    if (!users_are_open() || port == 0 || !is_reachable(settings_text(s, PARAM_BIND)))
        return;
    if (settings_number(s, PARAM_PROTECTED_MODE) && only_testing)
        return; /* as by default */
    if (settings_number(s, PARAM_PROTECTED_MODE))
        log_notice("there is no password, so clients on other machines are refused "
                   "(protected-mode): set one with requirepass");
    else
        log_warning("there is no password, and protected-mode is no: anyone who can reach port %ld "
                    "can run commands",
            (long)port);
}

/* What the operator must do for a larger region. */
static const char *
remedy_for_room(const struct settings *s, const struct shm_region *region, bool attached)
{
    const struct limits_room most = limits_room(region);
    const uint64_t size = (uint64_t)settings_number(s, PARAM_REGION_SIZE);
    if (size != 0 && size < most.bytes)
        return "raise region-size";
    if (attached && shm_region_room(region) < most.bytes - most.bytes / NOTABLE_PART)
        return "raise region-size with CONFIG SET: the region has kept its earlier size";
    switch (most.bound) {
    case LIMITS_MACHINE:
        return "add memory to the machine";
    case LIMITS_CONTROL_GROUP:
        return "raise the memory limit of the container or control group";
    case LIMITS_HUGE_PAGES:
        return "reserve more huge pages (vm.nr_hugepages, and any hugetlb limit of the container)";
    case LIMITS_FILE_SYSTEM:
        break;
    }
    if (strncmp(region->path, "/dev/shm/", strlen("/dev/shm/")) != 0)
        return "make the region's file system larger";
    return "make /dev/shm larger (docker run --shm-size, shm_size in a compose file, in Kubernetes "
           "a volume of medium Memory there)";
}

void
notices_room(const struct settings *s, const struct shm_region *region, bool attached)
{
    uint64_t room = shm_region_room(region);
    bool given = s->source[PARAM_REGION_SIZE] != SETTINGS_DEFAULT;
    if (shm_region_is_unnamed(region))
        fallback_use(
            FALLBACK_REGION_FILE, "it has at most %llu MB", LIMITS_UNASKED_SHM_BYTES >> 20);
    if (!shm_back_can_release(region))
        fallback_use(FALLBACK_MEMORY_RELEASE, "%s", strerror(errno));
    if (region->bytes < limits_machine_bytes()) /* region_open.c has asked for that much */
        fallback_use(FALLBACK_REGION_GROWTH, "it was made with %zu MB", region->bytes >> 20);
    const uint64_t fits = limits_memory_room(region);
    if (attached && settings_number(s, PARAM_REGION_SIZE) == 0 && room - room / NOTABLE_PART > fits)
        log_warning("the region has kept its size of %lu MB, but the memory limit now leaves it "
                    "%lu MB, so the kernel may kill the server: set region-size or raise the limit",
            (unsigned long)(room >> 20), (unsigned long)(fits >> 20));
    const uint64_t limit = limit_for(
        &s->values, region, atomic_load(&region->header->allowed_extents));
    if ((uint64_t)settings_number(s, PARAM_MAXMEMORY) > limit ||
        (!given && region_open_is_small(room)))
        log_warning("data are limited to %lu MB, in a region of %lu MB; for more, %s",
            (unsigned long)(limit >> 20), (unsigned long)(room >> 20),
            remedy_for_room(s, region, attached));
}

void
notices_region(const struct shm_region *region, bool attached)
{
    const char *pages = shm_region_pages(region);
    uint64_t taken = shm_region_fixed(region) + shm_hollow_backed_bytes(region->header);
    log_notice("region %s: %s, takes %lu MB now and up to %lu MB, pages: %s%s", region->path,
        attached ? "found and recovered" : "made", (unsigned long)(taken >> 20),
        (unsigned long)(shm_region_room(region) >> 20), pages,
        strcmp(pages, "thp") == 0 ? " (4k where memory is released)" : "");
}

void
notices_pages(const struct shm_region *region, const struct config_sh *c)
{
    if (strcmp(shm_region_pages(region), "4k") != 0 ||
        config_value(c, PARAM_HUGEPAGES) == SHM_HUGEPAGES_NEVER)
        fallback_end(FALLBACK_HUGE_PAGES);
    else if (!fallback_is_used(FALLBACK_HUGE_PAGES))
        fallback_use(FALLBACK_HUGE_PAGES, "%s",
            region->header->page_kind == SHM_PAGES_THP ? "the kernel has none free"
                                                       : "the kernel or the file system has none");
}
