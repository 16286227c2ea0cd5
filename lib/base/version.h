/* version.h - the version of all programs of kv-stash, and the oldest one that they work with.
 *
 * Only the files that print or compare a version include this header, so a release rebuilds only
 * those. configure.ac, debian/changelog and CHANGELOG.md name the same version; tests/server/docs
 * checks that they agree.
 *
 * A version upgrades in place from, and runs beside, only the release before it (docs/upgrades.md).
 * Raise KVSTASH_PREVIOUS_VERSION together with `previous` in debian/upgrade.
 *
 * Only 0.10.0 needs the following, which the release after 0.11.0 can delete:
 *
 *   upstream_handshake.c   take_version; the options capa kvstash-history and kvstash-ancestry
 *   cmd_handshake.c        is_recent: check the replica's capa kvstash-VERSION instead
 *   other_versions.c       the request for INFO: a heartbeat without "version" is too old then
 *                          other_versions_has_previous
 *   region_open.c          is_of_too_old_server looks for a word of 0.10.0: check the version in
 *                          KVSTASH_HANDOVER instead
 *   carried.c              was_default
 *   candidate.c, votes.c   "keys 2" in a request for a vote, and `forgets` in the answer
 *   server_state.c         log_offset
 *   etcd_advert.c          "relays" in a heartbeat
 *   health/report.c        "in_sync" in a heartbeat
 *   cli/restore/restore.c  that the number of a run is even
 *   cluster/handover.c     the word NOWAIT of KVSTASH FILL, which take_slots.c sends
 *   conn_table.h           CONN_HAS_START, which always comes with CONN_WAITS
 *
 * sentinel/etcd/legacy_ports.c stays, because an etcd of 0.3.0 stores those ports.
 *
 * 0.10.0 also reads JSON writes in logs and streams by the rules of 0.4.0 (json_legacy.h), and so
 * does this version. A mark on a whole log or link cannot end that: the backlog in a region of 0.4.0
 * is stored data, and a replica copies its commands into a log of any age. types/json/json_log.c
 * can go one release after each command states its rules. */
#ifndef KVSTASH_BASE_VERSION_H
#define KVSTASH_BASE_VERSION_H

#include <stdbool.h>
#include <string.h>

#define KVSTASH_VERSION "0.11.0"
#define KVSTASH_PREVIOUS_VERSION "0.10.0"

/* The refusal of an older program. The program's name comes in front. */
#define VERSION_TOO_OLD                                                                            \
    "is older than " KVSTASH_PREVIOUS_VERSION ": upgrade to " KVSTASH_PREVIOUS_VERSION             \
    " first, or stop all servers and sentinels and start them with " KVSTASH_VERSION

/* The text begins with a version, such as 0.9.0. */
static inline bool
version_is_too_old(const char *text)
{
    return strverscmp(text, KVSTASH_PREVIOUS_VERSION) < 0;
}

#endif
