/* settings.h - what the server is told to be: defaults, then the file, then the environment, then the command line.
 * Variables named KVSTASH_DEFAULT_* rank just below the file; the container image uses them.
 *
 * A file has libconfig's syntax, redis.conf's or YAML's, which is seen by its name and first words. Lines of a redis.conf that are no
 * parameters: directives.h. Other names for parameters, in YAML and in the environment: synonyms.h.
 *
 * Process: master. Fails: returned, with a message that says what, where and what is allowed.
 */
#ifndef KVSTASH_MASTER_SETTINGS_H
#define KVSTASH_MASTER_SETTINGS_H

#include "master/settings/directives.h"
#include "master/settings/options.h"
#include "master/settings/synonyms.h"
#include "runtime/config/config.h"

#define SETTINGS_ERROR_MAX 1536
#define SETTINGS_WHERE_MAX 256
#define SETTINGS_RENAMES_MAX 64
#define SETTINGS_USERS_MAX (256u << 10) /* more stand in an aclfile */
#define SETTINGS_WARNINGS_MAX 32
#define SETTINGS_FORMER_DIR "KVSTASH_FORMER_DIR" /* variables of settings_image.c */
#define SETTINGS_EXTRA_PORT "KVSTASH_EXTRA_PORT"

enum settings_source { SETTINGS_DEFAULT, SETTINGS_DEFAULT_VARIABLE, SETTINGS_FILE, SETTINGS_ENVIRONMENT, SETTINGS_COMMAND_LINE };

struct settings {
    struct config_sh values;
    uint8_t source[PARAM_COUNT]; /* enum settings_source */
    char where[PARAM_COUNT][SETTINGS_WHERE_MAX]; /* "redis.conf:12", "--port"; "": the default */
    char users[SETTINGS_USERS_MAX]; /* of each line `user`: where it stands, NUL, name and rules, NUL */
    size_t users_len;
    bool
        has_outside_users; /* the command line, a file that it includes, or standard input has one */
    struct {
        char from[32], to[64];   /* to: "": the command is not there any more */
    } renamed[SETTINGS_RENAMES_MAX];
    unsigned renames;
    bool directives;             /* there is more in the files than parameters */
    bool redis;                  /* a redis.conf is among the files */
    bool patient;                /* set before it is read: what this version does not understand is passed over, as this server has served without it */
    char passed_over[SETTINGS_WHERE_MAX]; /* the first such line; "": there is none */
    bool included;               /* an included file has ended, and no other is being read: is_added */
    struct {
        char where[SETTINGS_WHERE_MAX], name[64], value[64];
    } idle[DIRECTIVES_MAX];      /* of each directive: the line that has no effect; name "": there is none */
    char idle_synonym[SYNONYMS_COUNT][SETTINGS_WHERE_MAX]; /* where each one without effect stands; "": nowhere */
    char warning[SETTINGS_WARNINGS_MAX][SETTINGS_ERROR_MAX]; /* about doubtful values, for the log */
    unsigned warnings;
    unsigned extra_port;         /* a second port for clients without TLS; 0: none */
    bool dir_unnamed;            /* for the data directory's lock file: data_dir_is_unnamed */
};

/* Reads everything anew. */
bool settings_load(struct settings *s, const struct options *o, char error[SETTINGS_ERROR_MAX]);
/* The next environment variable that looks like a parameter's and is none; *at counts on from 0. NULL: no more. */
const char *settings_stranger(size_t *at);
/* What a file of this text alone would say (redis: in redis.conf's syntax). Any bytes may come. */
bool settings_read_text(struct settings *s, const char *text, size_t n, const char *path, bool redis, char error[SETTINGS_ERROR_MAX]);
/* Do relative names lie in the data directory, as with redis-server? (start_dir.h) */
bool settings_moves(const struct settings *s);
/* What no single parameter shows: values that do not go together, that this machine cannot give, or that would protect the data and are
 * not there yet. */
bool settings_check(const struct settings *s, char error[SETTINGS_ERROR_MAX]);
/* The next parameter or directive that is given and has no effect, as a sentence; *id counts on from 0. False: no more. */
bool settings_idle(const struct settings *s, int *id, char text[SETTINGS_ERROR_MAX]);

static inline int64_t
settings_number(const struct settings *s, enum param_id id)
{
    return config_value(&s->values, id);
}
static inline const char *
settings_text(const struct settings *s, enum param_id id)
{
    return s->values.text[params[id].text];
}

/* ---- between settings.c and settings_file.c ---- */
/* where: "--port", "kvstash.conf:12", ... for messages. */
bool settings_take(struct settings *s, int id, const char *text, enum settings_source source, const char *where, char error[SETTINGS_ERROR_MAX]);
/* The same for the parameters that a synonym stands for (settings_synonyms.c). */
bool settings_take_synonym(struct settings *s, const struct synonym *y, const char *text, enum settings_source source, const char *where,
    char error[SETTINGS_ERROR_MAX]);
bool settings_fail(char error[SETTINGS_ERROR_MAX], const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Adds a warning for the log. Those beyond SETTINGS_WARNINGS_MAX are dropped. */
void settings_warn(struct settings *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* After all sources are read (settings_image.c): goes back to the directory where an older image left the data; sets extra_port. */
void settings_keep_former_dir(struct settings *s);
bool settings_read_extra_port(struct settings *s, char error[SETTINGS_ERROR_MAX]);
/* A file in any syntax; "-": standard input, which is read once. redis: whatever it looks like, it is a redis.conf. */
bool settings_read_file(struct settings *s, const char *path, bool redis, char error[SETTINGS_ERROR_MAX]);
/* The text of a file, on top of what is there. */
bool settings_read_lines(struct settings *s, const char *text, size_t n, const char *path, bool redis, char error[SETTINGS_ERROR_MAX]);
/* One line of a redis.conf that the command line has in one argument or more. */
bool settings_read_option(struct settings *s, const char *line, char error[SETTINGS_ERROR_MAX]);

void settings_set_number(struct settings *s, enum param_id id, int64_t n);
void settings_set_text(struct settings *s, enum param_id id, const char *text);

#endif
