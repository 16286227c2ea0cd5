/* fuzz_documents.c - a JSON text and a path, divided by a line end: what is read prints as what is read
 * again, and the path runs. The same bytes also go to the reader of CBOR. */
#include <stdlib.h>

#include "lib/json/json_cbor.h"
#include "lib/json/json_match.h"
#include "lib/json/json_parse.h"
#include "lib/json/json_print.h"

#define STEPS_MAX 1000000u /* keeps each run short */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
run_path(const char *text, size_t n, struct json_doc *doc)
{
    static struct json_path path;
    static struct json_matches matches;
    struct json_path_error error;
    struct json_work work;
    json_work_begin(&work, NULL, NULL);
    work.limit = STEPS_MAX;
    if (json_path_read(&path, text, n, &work, &error))
        json_match(&matches, &path, doc, &work);
}

/* The text is JSON, unless a string is not UTF-8 or a typed array lies one level too deep. */
static void
run_cbor(const uint8_t *data, size_t size)
{
    struct buf text = {0}, run = {0};
    struct json_parse e = {0};
    if (json_cbor_to_text(&text, data, size, &(struct json_cbor){.text_max = SIZE_MAX}) &&
        !json_parse(&run, text.data, text.len, &e) && !strstr(e.what, "UTF-8") &&
        !strstr(e.what, "recursion limit"))
        abort();
    buf_destroy(&text);
    buf_destroy(&run);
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
    run_cbor(data, size);
    return 0;
}
