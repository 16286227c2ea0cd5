/* libcurl.c - see libcurl.h. */
#include "telemetry/tracer/libcurl.h"

struct libcurl libcurl;

const char *
libcurl_load(void)
{
    static const char *const symbols[] = {LIBCURL_FUNCTIONS(LIBRARY_SYMBOL)};
    return library_load("libcurl.so.4", symbols, sizeof symbols / sizeof *symbols, &libcurl);
}
