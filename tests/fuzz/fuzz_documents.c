/* fuzz_documents.c - a JSON text and a path, divided by a line end: what is read prints as what is read
 * again, and the path runs. */
#include <stdlib.h>

#include "lib/json/json_match.h"
#include "lib/json/json_parse.h"
#include "lib/json/json_print.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
run_path(const char *text, size_t n, struct json_doc *doc)
{
    static struct json_path path;
    static struct json_matches matches;
    size_t wrong;
    if (json_path_read(&path, text, n, &wrong))
        json_match(&matches, &path, doc);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data, *end = memchr(text, '\n', size);
    size_t n = end ? (size_t)(end - text) : size;
    struct buf run = {0}, again = {0}, out = {0};
    struct json_print p = {.out = &out};
    struct json_parse e = {0};
    struct json_doc doc;
    if (json_parse(&run, text, n, &e)) {
        json_print_run(&p, (const uint8_t *)run.data, run.len);
        if (out.len != json_print_length((const uint8_t *)run.data, run.len) ||
            !json_parse(&again, out.data, out.len, &e) || again.len != run.len ||
            memcmp(again.data, run.data, run.len) != 0)
            abort();
        json_doc_whole(&doc, (const uint8_t *)run.data);
        if (end)
            run_path(end + 1, size - n - 1, &doc);
    }
    buf_destroy(&run);
    buf_destroy(&again);
    buf_destroy(&out);
    return 0;
}
