/* start_log.c - see start_log.h. */
#include "master/start/start_log.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "lib/base/supervise.h"
#include "persist/last_save.h"
#include "persist/load_verify.h"

void
start_log_verify(struct start_data *d, struct boot_facts *facts)
{
    struct survey_file *log = &d->files.log;
    char why[SURVEY_WHY_MAX];
    if (facts->appendonly || d->choice.what != BOOT_LOAD || d->choice.file != log)
        return;
    log_notice("verifying %s, which may be newer than the snapshot", log->path);
    supervise_extend("Verifying the append-only file");
    facts->log_is_unfit = !load_verify_log(log->path, &log->ticket, why, sizeof why);
    if (facts->log_is_unfit)
        log_warning("the append-only file is kept but NOT loaded, so the server lacks the writes "
                    "since its last snapshot. %s",
            why);
    boot_decide(&d->choice, facts);
}

/* Does the log continue the directory's log, or begin without data? */
static bool
needs_no_base(const struct start_data *d, const struct persist_sh *p)
{
    if (d->choice.what == BOOT_LOAD)
        return strcmp(d->choice.path, d->files.log.path) == 0 && !d->choice.keep_log;
    return atomic_load(&p->aof_state) == PERSIST_AOF_ON &&
        (d->choice.what == BOOT_EMPTY || !d->choice.keep_log);
}

static enum last_save_log
note_log(const struct start_data *d, const struct persist_sh *p, int dir)
{
    const struct config_sh *settings = &d->settings->values;
    if (config_wants_log(settings) && needs_no_base(d, p)) {
        const enum last_save_log kind = config_requires_log(settings) ? LAST_SAVE_REQUIRED_LOG
                                                                      : LAST_SAVE_DEFAULT_LOG;
        last_save_begin_log(dir, kind, d->files.rdb.fingerprint);
        return kind;
    }
    if (!d->choice.keep_log || d->files.log_kind == LAST_SAVE_NO_LOG)
        return d->files.log_kind;
    /* No later start may delete this log. It may still load it, as after a restore that fails,
     * unless the operator has switched it off. */
    const bool is_off = config_value(settings, PARAM_APPENDONLY) == 0;
    last_save_set_log(dir, is_off ? LAST_SAVE_NO_LOG : LAST_SAVE_REQUIRED_LOG);
    return LAST_SAVE_NO_LOG;
}

void
start_log_publish(const struct start_data *d, struct persist_sh *p)
{
    const int dir = d->nameless
        ? -1
        : open(settings_text(d->settings, PARAM_DIR), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum last_save_log kind = dir < 0 ? LAST_SAVE_NO_LOG : note_log(d, p, dir);
    if (dir >= 0)
        close(dir);
    p->default_log = (struct persist_default_log_sh){.is_on_disk = kind == LAST_SAVE_DEFAULT_LOG};
    if (d->choice.keep_log) /* an attached region may have this flag already */
        atomic_store(&p->other_log, 1);
    atomic_store(&p->log_ticket, d->choice.contains_log ? d->files.log.ticket : 0);
}
