/* data_token.c - see data_token.h. */
#include "lib/topology/data_token.h"

#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/xassert.h"
#include "lib/topology/ancestry.h"
#include "lib/topology/rule.h"

static void
record_token(const struct votes_store *s, uint64_t token, bool own)
{
    uint64_t ancestry = atomic_load(&s->sh->next_ancestry);
    xassert(ancestry_is_valid(ancestry));
    bool same = s->file->data == token && s->file->ancestry == ancestry;
    if (!atomic_load(&s->sh->known) || (same && (!own || s->file->last_primary_token == token)))
        return;
    struct token_file f = *s->file;
    f.data = token;
    if (f.ancestry != ancestry)
        f.ancestry_since = ancestry_extends(ancestry, f.ancestry) ? token : 0;
    f.ancestry = ancestry;
    f.restored = false;
    f.from = s->offset;
    f.last_primary_token = own ? token : f.last_primary_token;
    f.end = (struct token_end){0};
    s->write(s->arg, &f);
}

/* The order of the stores never lets a reader take incomplete data for complete. */
static void
publish_token(struct votes_sh *v, uint64_t token, bool complete)
{
    uint64_t ancestry = atomic_load(&v->next_ancestry);
    uint64_t former = atomic_exchange(&v->ancestry, ancestry);
    if (former != ancestry)
        atomic_store(&v->ancestry_since, ancestry_extends(ancestry, former) ? token : 0);
    if (!complete) {
        atomic_store(&v->complete, 0);
        v->end.next = 0;
    } else if (atomic_load(&v->data) == token && atomic_load(&v->complete)) {
        return;
    }
    atomic_store(&v->data, token);
    atomic_store(&v->complete, complete);
}

void
data_token_set(const struct votes_store *s, uint64_t token, bool complete)
{
    if (complete)
        record_token(s, token, false);
    publish_token(s->sh, token, complete);
}

void
data_token_own(const struct votes_store *s, uint64_t token)
{
    xassert(token != 0);
    record_token(s, token, true);
    publish_token(s->sh, token, true);
}

void
data_token_hear(const struct votes_store *s, uint64_t token, bool caught_up)
{
    data_token_set(s, token, caught_up || atomic_load(&s->sh->complete));
    if (atomic_load(&s->sh->restarted))
        atomic_store(&s->sh->restarted, 0);
    if (caught_up && atomic_load(&s->sh->from_files))
        atomic_store(&s->sh->from_files, 0);
}

enum election_memory
data_token_memory(const struct votes_sh *v)
{
    if (atomic_load(&v->data) == 0)
        return ELECTION_EMPTY;
    return atomic_load(&v->complete) || v->end.next ? ELECTION_WHOLE : ELECTION_LACKS;
}

bool
data_token_stays_whole(const struct votes_sh *v)
{
    return v->list.version.token != 0 && data_token_memory(v) == ELECTION_WHOLE;
}

uint64_t
data_token_managed_id(const char name[TOKEN_FILE_GROUP])
{
    return crc64(0, name, strnlen(name, TOKEN_FILE_GROUP)) | 1;
}

/* Another group may have the same name, so a token that this disk has never had does not count. */
static bool
is_own_position(const struct token_position *p, const struct token_file *f)
{
    if (f->list.version.token == 0 && f->managed)
        return p->group == data_token_managed_id(f->group) && p->token <= f->data;
    return p->group == 0 || p->group == f->list.id;
}

/* kvstash.token may be ahead of files that lack their end, so their own statement counts first. */
static uint64_t
token_of_files(const struct token_position *stated, const struct token_file *f,
    const struct data_token_files *files, bool reaches)
{
    bool older = files->offset != 0 && files->offset < f->from;
    if (!reaches && f->list.version.token != 0 && (stated->token != 0 || f->copied))
        return stated->token;
    if (!reaches && f->managed && stated->token != 0)
        return stated->token;
    return files->known && !older ? f->data : 0;
}

uint64_t
data_token_load(struct votes_sh *v, const struct token_file *f,
    const struct data_token_files *files, bool *whole)
{
    atomic_store(&v->from_files, 1);
    bool reaches = v->end.next != 0 && v->end.next <= files->next && f->data != 0 && !f->restored;
    *whole = reaches && v->end.next == files->next;
    v->end.next = reaches;
    if (!is_own_position(&v->loaded, f) || !RULE(OWN_TOKEN))
        v->loaded.token = 0;
    uint64_t token = *whole || f->restored ? f->data
                                           : token_of_files(&v->loaded, f, files, reaches);
    if (token == 0 || token != v->loaded.token)
        v->loaded = (struct token_position){0};
    if (token == 0)
        return 0;
    atomic_store(&v->data, token);
    /* If this server reported a term with a backup's high token, the others' primary would count as
     * stopped, and might serve at the same time as the next one. */
    atomic_store(&v->last_primary_token, f->restored ? 0 : f->last_primary_token);
    if (f->restored)
        atomic_store(&v->complete, 1);
    return token;
}

/* ---- backups, under sentinels ---------------------------------------------------------------- */

void
data_token_restore(struct token_file *f, uint64_t now_s)
{
    f->data = election_forced_token(f->promised, now_s);
    f->last_primary_token = f->from = f->ancestry = f->ancestry_since = 0;
    f->list = (struct member_list){0}; /* the backup may go to other machines */
    f->restored = true;
    f->copied = false;
    f->end.next = 0;
}

bool
data_token_is_restored(const struct token_file *f, uint64_t token)
{
    return f->restored && f->data == token;
}

/* The tokens alone do not show a backup: a replica also receives a higher token than it has
 * promised when sentinels give its primary a new one. */
uint64_t
data_token_backup(const struct votes_store *s)
{
    uint64_t data = atomic_load(&s->sh->data);
    return data > atomic_load(&s->sh->promised) && data_token_is_restored(s->file, data) ? data : 0;
}

static void
drop_token(const struct votes_store *s)
{
    struct token_file f = *s->file;
    f.restored = false;
    f.data = f.from = f.last_primary_token = 0;
    s->write(s->arg, &f);
    publish_token(s->sh, 0, false);
}

void
data_token_drop_backup(const struct votes_store *s)
{
    xassert(s->file->restored);
    drop_token(s);
}

/* ---- tokens from outside the group ----------------------------------------------------------- */

/* A new member that has copied as a candidate has no list either, but its token is neither complete
 * nor in the file. */
bool
data_token_is_outside(const struct votes_store *s)
{
    const struct token_file *f = s->file;
    return f->list.version.token == 0 && !f->restored && atomic_load(&s->sh->data) != 0 &&
        (f->data != 0 || atomic_load(&s->sh->complete));
}

void
data_token_drop_outside(const struct votes_store *s)
{
    xassert(data_token_is_outside(s));
    atomic_store(&s->sh->last_primary_token, 0); /* it says nothing about this group's primaries */
    drop_token(s);
}
