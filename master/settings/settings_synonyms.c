/* settings_synonyms.c - sets the parameters that a synonym stands for (see settings.h, synonyms.h).
 *
 * Process: master.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/decimal.h"
#include "lib/web/listen_address.h"
#include "master/settings/settings.h"

/* One value of a synonym, and where it stands. */
struct given {
    struct settings *settings;
    const char *text;
    enum settings_source source;
    const char *where;
    char *error;
};

static bool
take_as(const struct given *g, enum param_id id, const char *text)
{
    return settings_take(g->settings, (int)id, text, g->source, g->where, g->error);
}

static bool
take_listen(const struct given *g, const struct synonym *y)
{
    char whole[LISTEN_ADDRESS_MAX], address[LISTEN_ADDRESS_MAX];
    const char *text = g->text;
    const char *wrong = listen_address_read(text, strlen(text), whole);
    if (wrong)
        return settings_fail(g->error, "%s: %s is '%.200s': %s", g->where, y->key, g->text, wrong);
    const char *port = listen_address_split(whole, address);
    bool names_address = text[0] != ':' && strchr(text, ':');
    return take_as(g, PARAM_PORT, port) && (!names_address || take_as(g, PARAM_BIND, address));
}

static bool
take_saves(const struct given *g, const struct synonym *y)
{
    if (strcasecmp(g->text, "yes") == 0 || strcasecmp(g->text, "true") == 0)
        return true;
    if (strcasecmp(g->text, "no") == 0 || strcasecmp(g->text, "false") == 0)
        return take_as(g, PARAM_SAVE, "");
    return settings_fail(
        g->error, "%s: %s is '%.200s'; allowed: true or false", g->where, y->key, g->text);
}

/* Snapshots that the file has switched off stay off, whichever of the two keys comes first. */
static bool
take_interval(const struct given *g, const struct synonym *y)
{
    char point[32];
    int64_t seconds;
    if (!decimal_read(g->text, strlen(g->text), &seconds) || seconds < 1)
        return settings_fail(g->error, "%s: %s is '%.200s'; allowed: whole seconds, at least 1",
            g->where, y->key, g->text);
    if (g->settings->source[PARAM_SAVE] == g->source && !settings_text(g->settings, PARAM_SAVE)[0])
        return true;
    snprintf(point, sizeof point, "%lld 1", (long long)seconds);
    return take_as(g, PARAM_SAVE, point);
}

bool
settings_take_synonym(struct settings *s, const struct synonym *y, const char *text,
    enum settings_source source, const char *where, char error[SETTINGS_ERROR_MAX])
{
    const struct given g = {s, text, source, where, error};
    switch (y->form) {
    case SYNONYM_SAME:
        return take_as(&g, y->param, directive_word(params[y->param].name, text));
    case SYNONYM_LISTEN:
        return take_listen(&g, y);
    case SYNONYM_SAVES:
        return take_saves(&g, y);
    case SYNONYM_INTERVAL:
        return take_interval(&g, y);
    case SYNONYM_IDLE:
        break;
    }
    snprintf(s->idle_synonym[y - synonyms], SETTINGS_WHERE_MAX, "%s", where);
    return true;
}
