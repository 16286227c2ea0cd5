/* built.h - the optional libraries that this build has. configure defines a macro for each one
 * that it lacks (docs/building.md).
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_BASE_BUILT_H
#define KVSTASH_BASE_BUILT_H

#ifdef KVSTASH_WITHOUT_GEOS
#define BUILT_WITH_GEOS 0
#else
#define BUILT_WITH_GEOS 1
#endif

#ifdef KVSTASH_WITHOUT_ICU
#define BUILT_WITH_ICU 0
#else
#define BUILT_WITH_ICU 1
#endif

#ifdef KVSTASH_WITHOUT_LIBURING
#define BUILT_WITH_LIBURING 0
#else
#define BUILT_WITH_LIBURING 1
#endif

/* The error of a command that needs a missing library. */
#define BUILT_WITHOUT(library, feature)                                                            \
    "ERR " feature " needs " library ", and this server was built without it: install " library    \
    " and build kv-stash again"
#define BUILT_WITHOUT_GEOS BUILT_WITHOUT("GEOS", "GEOSHAPE")
#define BUILT_WITHOUT_ICU BUILT_WITHOUT("ICU", "LANGUAGE chinese")

#endif
