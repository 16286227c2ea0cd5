/* version.h - the version of all programs of kv-stash.
 *
 * Only the files that print the version include this header, so a release rebuilds only those.
 * configure.ac, debian/changelog and CHANGELOG.md name the same version; tests/server/docs checks
 * that they agree. */
#ifndef KVSTASH_BASE_VERSION_H
#define KVSTASH_BASE_VERSION_H

#define KVSTASH_VERSION "0.11.0"

#endif
