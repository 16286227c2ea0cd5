/* estimate.c - see estimate.h. It has a tally filled from the source, and prints the result. */
#include "cli/estimate/estimate.h"

#include <inttypes.h>
#include <stdlib.h>

#include "cli/estimate/estimate_file.h"
#include "cli/estimate/estimate_server.h"
#include "cli/plain.h"
#include "cli/progress.h"

#define SILENCE_MS 30000

enum { EXIT_USAGE = 2 };

static const char *const type_names[TALLY_TYPES] = {"strings", "hashes"};

static struct tally_sum
sum_of_all(const struct tally *t)
{
    struct tally_sum all = {0};
    for (unsigned type = 0; type < TALLY_TYPES; type++) {
        all.keys += t->sum[type].keys;
        all.plain_bytes += t->sum[type].plain_bytes;
        all.saved_bytes += t->sum[type].saved_bytes;
    }
    return all;
}

static void
print_json_sum(const char *name, struct tally_sum sum)
{
    printf("\"%s\":{\"keys\":%.0f,\"plain_bytes\":%.0f,\"compressed_bytes\":%.0f},", name, sum.keys,
        sum.plain_bytes, sum.plain_bytes - sum.saved_bytes);
}

static void
print_json(const struct tally *t, uint64_t keys_read)
{
    putchar('{');
    for (unsigned type = 0; type < TALLY_TYPES; type++)
        print_json_sum(type_names[type], t->sum[type]);
    print_json_sum("both", sum_of_all(t));
    printf("\"other_keys\":%.0f,\"keys_read\":%" PRIu64 "}\n", t->other_keys, keys_read);
}

static void
print_row(const char *name, struct tally_sum sum)
{
    char plain[24], compressed[24];
    progress_bytes(plain, sum.plain_bytes);
    progress_bytes(compressed, sum.plain_bytes - sum.saved_bytes);
    if (sum.keys > 0)
        printf("%-8s %12.0f %12s %12s %6.0f %%\n", name, sum.keys, plain, compressed,
            100 * sum.saved_bytes / sum.plain_bytes);
}

static void
print_text(const struct tally *t, uint64_t keys_read)
{
    const struct tally_sum all = sum_of_all(t);
    char saved[24];
    progress_bytes(saved, all.saved_bytes);
    if (all.keys > 0) {
        printf("%-8s %12s %12s %12s %8s\n", "", "keys", "plain", "compressed", "saving");
        for (unsigned type = 0; type < TALLY_TYPES; type++)
            print_row(type_names[type], t->sum[type]);
        printf("\nIn kv-stash, cold-compression would save about %s if all values were idle.\n",
            saved);
    } else {
        puts("There are no strings or hashes, so cold-compression would save nothing.");
    }
    if (t->other_keys > 0)
        printf("Keys of other types, which are not compressed: %.0f.\n", t->other_keys);
    if ((double)keys_read + 0.5 < all.keys + t->other_keys)
        printf("Keys in the sample: %" PRIu64 ". A few very large keys may be missing from it; "
               "an estimate from a snapshot has all.\n",
            keys_read);
}

/* Both return the exit status so far; *has_result: the tally is worth printing. */
static int
read_server(struct tally *t, const struct tool_options *o, uint64_t *keys_read, bool *has_result)
{
    struct link_address address = cli_address(&o->at);
    char host[LINK_HOST_MAX];
    address.resp = 2;
    address.auth_may_fail = false;
    address.silence_ms = SILENCE_MS;
    address.path = o->server[0] == '/' ? o->server : NULL;
    if (!address.path && !link_address_read(&address, o->server, host)) {
        fputs("kvstash-cli estimate: --server takes HOST:PORT, or the absolute path of a unix "
              "socket\n",
            stderr);
        return EXIT_USAGE;
    }
    *has_result = estimate_server(t, &address, (uint64_t)o->sample, o->quiet, keys_read);
    return *has_result ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int
read_file(struct tally *t, const char *path, bool quiet, uint64_t *keys_read, bool *has_result)
{
    const enum estimate_file_result result = estimate_file(t, path, quiet);
    *keys_read = (uint64_t)(sum_of_all(t).keys + t->other_keys);
    *has_result = result != ESTIMATE_FILE_FAILED;
    return result == ESTIMATE_FILE_WHOLE ? EXIT_SUCCESS : EXIT_FAILURE;
}

int
estimate_main(const struct tool_options *o, int count, char **paths)
{
    struct tally t;
    uint64_t keys_read = 0;
    bool has_result = false;
    tally_init(&t);
    int status = count == 0 ? read_server(&t, o, &keys_read, &has_result)
                            : read_file(&t, paths[0], o->quiet, &keys_read, &has_result);
    if (has_result && !tally_finish(&t)) {
        fputs("kvstash-cli: out of memory; an estimate needs about 100 MB\n", stderr);
        status = EXIT_FAILURE;
    } else if (has_result) {
        (o->at.json ? print_json : print_text)(&t, keys_read);
    }
    tally_destroy(&t);
    return status;
}
