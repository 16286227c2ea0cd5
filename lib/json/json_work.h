/* json_work.h - counts the work of one command: its paths, comparisons, copies and regular
 * expressions.
 *
 * The unit is a step, which is about the time to pass one token: a few nanoseconds. Every loop
 * whose length a client chooses adds its steps here. The owner gets a callback at short intervals,
 * so it can report progress or move the command to another process. Past the limit the work stops.
 * The limit grows with the documents, so a large document alone never reaches it.
 *
 *     json_work_begin(&work, report, arg);
 *     json_work_allow(&work, tokens, bytes);          for each document
 *     if (!json_work_add(&work, steps)) return ...;   work.stop says why
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_JSON_JSON_WORK_H
#define KVSTASH_JSON_JSON_WORK_H

#include <stdbool.h>
#include <stdint.h>

#define JSON_WORK_UNLIMITED (UINT64_MAX / 2) /* a limit that allowances do not overflow */

enum json_stop {
    JSON_STOP_NONE,
    JSON_STOP_OWNER,   /* `report` returned false */
    JSON_STOP_STEPS,   /* the limit is reached */
    JSON_STOP_PLACES,  /* a path met more than JSON_PLACES_MAX values */
    JSON_STOP_REGEX,   /* a regular expression needs too many steps, or too much memory */
    JSON_STOP_PATTERN, /* a regular expression from a document is too large */
    JSON_STOP_MEMORY,  /* private memory is short */
};

/* Gets the steps since its last call. False stops the work. */
typedef bool json_work_report_fn(void *arg, uint64_t steps);

struct json_work {
    uint64_t done, limit; /* steps */
    uint64_t reported;    /* `done` at the last report */
    uint64_t next_report; /* 0 once the work has stopped */
    uint64_t unsearched;  /* bytes of documents that json_work_allow_search may still pay for */
    json_work_report_fn *report; /* may be NULL */
    void *arg;
    enum json_stop stop; /* the first reason stays */
    bool legacy;         /* the owner wants the rules of release 0.4.0 (json_legacy.h) */
    bool ambiguous;      /* those rules and today's may give different results */
};

void json_work_begin(struct json_work *w, json_work_report_fn *report, void *arg);
/* Raises the limit for a document of so many tokens, whose text has so many bytes. */
void json_work_allow(struct json_work *w, uint64_t tokens, uint64_t bytes);
/* Raises the limit for a regular expression that searches so many bytes. Each byte of a document
 * raises it once. */
void json_work_allow_search(struct json_work *w, uint64_t bytes);
/* Stops the work. Returns false. */
bool json_work_stop(struct json_work *w, enum json_stop why);
/* The slow part of json_work_add. */
bool json_work_report(struct json_work *w);

/* Counts steps that were just taken, or are about to be. False: the work has stopped. */
static inline bool
json_work_add(struct json_work *w, uint64_t steps)
{
    w->done += steps;
    return __builtin_expect(w->done < w->next_report, 1) || json_work_report(w);
}

#endif
