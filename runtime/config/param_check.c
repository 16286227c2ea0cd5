/* param_check.c - forms of parameters (see param_check.h).
 *
 * Each form is read word by word and written back in its usual spelling, so that what CONFIG GET shows is the same however it
 * was given. The texts of refusals are Redis's (config.c of Redis 7.0). Whether a value may be changed now, and what it does,
 * is not looked at here.
 */
#include "runtime/config/param_check.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/address.h"
#include "lib/base/decimal.h"
#include "lib/base/host_port.h"
#include "lib/topology/node_list.h"
#include "lib/base/real.h"
#include "lib/base/subnets.h"
#include "lib/format/aof_manifest.h"
#include "runtime/config/redis_version.h"
#include "lib/web/listen_address.h"
#include "runtime/config/database_ttl.h"

#define WORD_MAX 128 /* of a number as text */
#define GROUP_MAX 100

/* ---- reading -------------------------------------------------------------------------------------------------------- */

static const char not_a_line[] = "the text must not contain line ends or other control characters";

bool
param_is_line(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)text[i] < ' ' || text[i] == '\x7f')
            return false;
    return true;
}

bool
param_read_memory(const char *text, size_t len, uint64_t *bytes)
{
    static const struct {
        const char *name;
        uint64_t factor;
    } units[] = {{"", 1}, {"b", 1}, {"k", 1000}, {"kb", 1024}, {"m", 1000000}, {"mb", 1 << 20},
        {"g", 1000000000}, {"gb", 1 << 30}};
    size_t digits = 0;
    uint64_t v = 0;
    while (digits < len && text[digits] >= '0' && text[digits] <= '9') {
        uint64_t digit = (uint64_t)(text[digits++] - '0');
        v = v > (UINT64_MAX - digit) / 10 ? UINT64_MAX : v * 10 + digit;
    }
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (strlen(units[i].name) != len - digits ||
            strncasecmp(units[i].name, text + digits, len - digits) != 0)
            continue;
        *bytes = v > UINT64_MAX / units[i].factor ? UINT64_MAX : v * units[i].factor;
        return true;
    }
    return false;
}

static bool
arg_is(const struct param_arg *a, const char *word)
{
    return a->len == strlen(word) && strncasecmp(a->data, word, a->len) == 0;
}

/* ---- writing --------------------------------------------------------------------------------------------------------- */

static const char too_long[] = "argument is longer than 1023 bytes";

/* Adds a word, with a blank before it unless it is the first. */
static const char *
put(struct param_value *v, const char *word, size_t len)
{
    size_t at = strlen(v->text);
    if (memchr(word, '\0', len))
        return "argument contains a zero byte";
    if (at + len + 2 > PARAM_TEXT_MAX)
        return too_long;
    if (at > 0)
        v->text[at++] = ' ';
    memcpy(v->text + at, word, len);
    v->text[at + len] = '\0';
    return NULL;
}

static const char *
put_int(struct param_value *v, int64_t n)
{
    char text[24];
    return put(v, text, (size_t)snprintf(text, sizeof text, "%ld", (long)n));
}

/* ---- the forms -------------------------------------------------------------------------------------------------------- */

const char *
param_check_bind(int argc, const struct param_arg *argv, struct param_value *v)
{
    const char *error = argc > PARAM_BIND_MAX ? "Too many bind addresses specified." : NULL;
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    for (int i = 0; i < argc && !error; i++)
        error = argv[i].len == 0 ? "Failed to bind to specified addresses."
                                 : put(v, argv[i].data, argv[i].len);
    return error;
}

/* A group works while a majority of its hosts are valid, so fewer bad ones only cause a warning
 * (param_doubt.h). */
const char *
param_check_members(int argc, const struct param_arg *argv, struct param_value *v)
{
    static const char wrong[] = "Each member must be a host and a port, such as 10.0.0.1:6379 or [::1]:6379.";
    int valid = 0;
    const char *error = argc > PARAM_MEMBERS_MAX ? "Too many members: at most 9 servers can vote."
                                                 : NULL;
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    for (int i = 0; i < argc && !error; i++) {
        const struct host_port at = host_port_split_bytes(argv[i].data, argv[i].len);
        int64_t port;
        if (!at.port || at.written_len == 0 || !decimal_read(at.port, at.port_len, &port) ||
            port < 1 || port > 65535)
            return wrong;
        valid += address_is_host(argv[i].data, at.written_len);
        error = put(v, argv[i].data, argv[i].len);
    }
    return !error && valid < argc && 2 * valid <= argc ? wrong : error;
}

_Static_assert(SUBNETS_MAX >= PARAM_ARGS_MAX, "a worker reads all that the parameter has");

const char *
param_check_subnets(int argc, const struct param_arg *argv, struct param_value *v)
{
    const char *error = NULL;
    for (int i = 0; i < argc && !error; i++) {
        struct subnet subnet;
        if (argv[i].len == 0)
            continue;
        if (!subnets_read_one(argv[i].data, argv[i].len, &subnet))
            return "Invalid IP address or CIDR subnet: write each as 10.0.0.1, 10.0.0.0/8 or "
                   "fd00::/8, without a port or a host name";
        error = put(v, argv[i].data, argv[i].len);
    }
    return error;
}

const char *
param_check_title(int argc, const struct param_arg *argv, struct param_value *v)
{
    static const char *const variables[] = {"{title}", "{listen-addr}", "{server-mode}", "{port}",
        "{tls-port}", "{unixsocket}", "{config-file}"};
    static const char wrong[] = "template format is invalid or contains unknown variables";
    const char *p = argv[0].data, *end = p + argv[0].len;
    (void)argc;
    if (argv[0].len == 0)
        return wrong;
    while (p < end && (p = memchr(p, '{', (size_t)(end - p)))) {
        size_t i = 0, n = sizeof variables / sizeof variables[0];
        while (i < n &&
            ((size_t)(end - p) < strlen(variables[i]) ||
                strncasecmp(p, variables[i], strlen(variables[i])) != 0))
            i++;
        if (i == n)
            return wrong;
        p += strlen(variables[i]);
    }
    return put(v, argv[0].data, argv[0].len);
}

const char *
param_check_oom_values(int argc, const struct param_arg *argv, struct param_value *v)
{
    const char *error = argc != 3 ? "wrong number of arguments" : NULL;
    for (int i = 0; i < argc && !error; i++) {
        int64_t n;
        if (!decimal_read(argv[i].data, argv[i].len, &n) || n < -2000 || n > 2000)
            return "Invalid oom-score-adj-values, elements must be between -2000 and 2000.";
        error = put_int(v, n);
    }
    return error;
}

const char *
param_check_save(int argc, const struct param_arg *argv, struct param_value *v)
{
    static const char wrong[] = "Invalid save parameters";
    const char *error = NULL;
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    if (argc % 2)
        return wrong;
    for (int i = 0; i < argc && !error; i++) {
        int64_t n;
        if (!decimal_read(argv[i].data, argv[i].len, &n) || n < (i % 2 ? 0 : 1) || n > INT32_MAX)
            return wrong;
        error = put_int(v, n);
    }
    return error;
}

const char *
param_check_file_name(int argc, const struct param_arg *argv, struct param_value *v)
{
    (void)argc;
    if (argv[0].len == 0 || memchr(argv[0].data, '/', argv[0].len))
        return "it can't be a path, just a filename";
    if (argv[0].len > AOF_NAME_MAX)
        return "a filename can't be longer than 255 bytes";
    return put(v, argv[0].data, argv[0].len);
}

/* The parts' names are longer, and stand in the manifest. */
const char *
param_check_file_prefix(int argc, const struct param_arg *argv, struct param_value *v)
{
    char longest[AOF_NAME_MAX + 1];
    const char *error = param_check_file_name(argc, argv, v);
    if (error || (aof_name_increment(longest, v->text, INT64_MAX) && aof_name_ok(longest)))
        return error;
    return "the name is too long or has characters that are not allowed in a manifest";
}

const char *
param_check_replicaof(int argc, const struct param_arg *argv, struct param_value *v)
{
    int64_t port;
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    if (argc != 2 || argv[0].len == 0)
        return "wrong number of arguments";
    if (arg_is(&argv[0], "no") && arg_is(&argv[1], "one"))
        return NULL;
    if (!decimal_read(argv[1].data, argv[1].len, &port) || port < 0 || port > 65535)
        return "Invalid master port";
    if (!param_is_line(argv[0].data, argv[0].len))
        return not_a_line;
    const char *error = put(v, argv[0].data, argv[0].len);
    return error ? error : put_int(v, port);
}

/* As Redis shows it: six digits after the point, without trailing zeros. */
static const char *
put_percentile(struct param_value *v, double d)
{
    char text[32];
    size_t n = (size_t)snprintf(text, sizeof text, "%f", d);
    while (text[n - 1] == '0')
        n--;
    n -= text[n - 1] == '.';
    return put(v, text, n);
}

const char *
param_check_percentiles(int argc, const struct param_arg *argv, struct param_value *v)
{
    const char *error = NULL;
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    for (int i = 0; i < argc && !error; i++) {
        char word[WORD_MAX], *end;
        snprintf(word, sizeof word, "%.*s", (int)argv[i].len, argv[i].data);
        double d = strtod(word, &end);
        if (argv[i].len == 0 || argv[i].len >= sizeof word || *end || strlen(word) != argv[i].len ||
            isnan(d) || word[0] == ' ')
            return "Invalid latency-tracking-info-percentiles parameters";
        if (d < 0 || d > 100)
            return "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]";
        error = put_percentile(v, d);
    }
    return error;
}

const char *
param_check_nodes(int argc, const struct param_arg *argv, struct param_value *v)
{
    struct node_list list = {0};
    const char *error = NULL;
    for (int i = 0; i < argc && !error; i++)
        error = put(v, argv[i].data, argv[i].len);
    error = error ?: node_list_read(&list, v->text);
    free(list.nodes);
    return error;
}

const char *
param_check_hostname(int argc, const struct param_arg *argv, struct param_value *v)
{
    (void)argc;
    if (argv[0].len >= 256)
        return "Hostnames must be less than 256 characters";
    for (size_t i = 0; i < argv[0].len; i++) {
        char c = argv[0].data[i];
        if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                c == '-' || c == '.'))
            return "Hostnames may only contain alphanumeric characters, hyphens or dots";
    }
    return put(v, argv[0].data, argv[0].len);
}

const char *
param_check_line(int argc, const struct param_arg *argv, struct param_value *v)
{
    (void)argc;
    if (!param_is_line(argv[0].data, argv[0].len))
        return not_a_line;
    return put(v, argv[0].data, argv[0].len);
}

/* Sentinels tell servers no other names (token_file.h). */
const char *
param_check_group(int argc, const struct param_arg *argv, struct param_value *v)
{
    bool good = argv[0].len <= GROUP_MAX;
    (void)argc;
    for (size_t i = 0; good && i < argv[0].len; i++) {
        char c = argv[0].data[i];
        good = isalnum((unsigned char)c) || c == '.' || c == '_' || c == '-';
    }
    return good ? put(v, argv[0].data, argv[0].len)
                : "a group name must be at most 100 letters, digits, '.', '_' and '-'";
}

_Static_assert(LISTEN_ADDRESS_MAX == PARAM_TEXT_MAX, "a place fits into a parameter");

const char *
param_check_listen(int argc, const struct param_arg *argv, struct param_value *v)
{
    char text[PARAM_TEXT_MAX];
    (void)argc;
    if (argv[0].len == 0)
        return NULL;
    const char *wrong = listen_address_read(argv[0].data, argv[0].len, text);
    return wrong ? wrong : put(v, text, strlen(text));
}

/* ---- output limits ------------------------------------------------------------------------------------------------------ */

const char *const param_output_classes[PARAM_OUTPUT_CLASSES] = {"normal", "slave", "pubsub"};

static int
output_class(const struct param_arg *a)
{
    for (int i = 0; i < PARAM_OUTPUT_CLASSES; i++)
        if (arg_is(a, param_output_classes[i]))
            return i;
    return arg_is(a, "replica") ? 1 : -1;
}

const char *
param_check_output_limit(int argc, const struct param_arg *argv, struct param_value *v)
{
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    if (argc % 4)
        return "Wrong number of arguments in buffer limit configuration.";
    for (int i = 0; i < argc; i += 4) {
        int class = output_class(&argv[i]);
        uint64_t hard, soft;
        int64_t seconds;
        if (class < 0)
            return "Invalid client class specified in buffer limit configuration.";
        if (!param_read_memory(argv[i + 1].data, argv[i + 1].len, &hard) ||
            !param_read_memory(argv[i + 2].data, argv[i + 2].len, &soft) ||
            !decimal_read(argv[i + 3].data, argv[i + 3].len, &seconds) || seconds < 0)
            return "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
        v->output[class][0] = hard > INT64_MAX ? INT64_MAX : (int64_t)hard;
        v->output[class][1] = soft > INT64_MAX ? INT64_MAX : (int64_t)soft;
        v->output[class][2] = seconds;
    }
    return NULL;
}

/* Whoever may see parameters sees it, so it has no user and password: those are headers. */
const char *
param_check_endpoint(int argc, const struct param_arg *argv, struct param_value *v)
{
    static const char *const schemes[] = {"http://", "https://"};
    const char *text = argv[0].data, *end = text + argv[0].len;
    (void)argc;
    for (size_t i = 0; i < 2; i++) {
        const char *host = text + strlen(schemes[i]), *at = host;
        if (end <= host || strncasecmp(text, schemes[i], strlen(schemes[i])) != 0 || *host == '/')
            continue;
        while (at < end && !strchr("/?#@", *at))
            at++;
        if (at < end && *at == '@')
            return "argument must not contain a user or password: put credentials in otel-exporter-otlp-headers";
        return put(v, text, argv[0].len);
    }
    return "argument must be an address that begins with http:// or https://";
}

const char *
param_check_redis_version(int argc, const struct param_arg *argv, struct param_value *v)
{
    (void)argc;
    if (argv[0].len < CONTROL_REDIS_MAX &&
        redis_version_number(argv[0].data, argv[0].len) >= REDIS_OLDEST)
        return put(v, argv[0].data, argv[0].len);
    return "argument must be a version of Redis from 7.0 on, like 7.0.15";
}

const char *
param_check_ratio(int argc, const struct param_arg *argv, struct param_value *v)
{
    char text[32], *end = text;
    double ratio = 0;
    (void)argc;
    if (argv[0].len > 0 && argv[0].len < sizeof text &&
        strspn(argv[0].data, "0123456789.") >= argv[0].len) {
        memcpy(text, argv[0].data, argv[0].len);
        text[argv[0].len] = '\0';
        ratio = strtod(text, &end);
    }
    if (end == text || *end || ratio > 1)
        return "argument must be a number from 0 to 1";
    return put(v, argv[0].data, argv[0].len);
}

/* Larger ones become 0.25, as in Redis. */
const char *
param_check_error_rate(int argc, const struct param_arg *argv, struct param_value *v)
{
    double rate;
    (void)argc;
    if (!real_read(argv[0].data, argv[0].len, &rate))
        return "Invalid value for `bf-error-rate`";
    if (!(rate > 0 && rate < 1))
        return "Value for `bf-error-rate` must be in the range (0.000000, 1.000000)";
    return rate > 0.25 ? put(v, "0.25", 4) : put(v, argv[0].data, argv[0].len);
}

const char *
param_check_difference(int argc, const struct param_arg *argv, struct param_value *v)
{
    double difference;
    (void)argc;
    if (!real_read(argv[0].data, argv[0].len, &difference) || difference < 0 || isinf(difference))
        return "argument must be a number that is not negative";
    return put(v, argv[0].data, argv[0].len);
}

_Static_assert(PARAM_ARGS_MAX >= 2 * DATABASE_TTL_WORDS * DATABASE_TTLS_MAX,
    "a source may repeat all triples of an earlier one");
_Static_assert(DATABASE_TTL_TEXT_MAX <= PARAM_TEXT_MAX, "the text has room for all triples");

const char *
param_check_database_ttl(int argc, const struct param_arg *argv, struct param_value *v)
{
    struct database_ttls all = {0};
    if (argc == 1 && argv[0].len == 0)
        return NULL;
    if (argc % DATABASE_TTL_WORDS != 0)
        return "each database takes three numbers, DB DEFAULT MAX, such as 1 3600 86400";
    for (const struct param_arg *a = argv; a < argv + argc; a += DATABASE_TTL_WORDS) {
        const char *const word[] = {a[0].data, a[1].data, a[2].data};
        const size_t len[] = {a[0].len, a[1].len, a[2].len};
        const char *wrong = database_ttl_add(&all, word, len);
        if (wrong)
            return wrong;
    }
    database_ttl_write(&all, v->text);
    return NULL;
}
