/* mhd.c - see mhd.h. */
#include "lib/web/mhd.h"

struct mhd mhd;

const char *
mhd_load(void)
{
    static const char *const symbols[] = {MHD_FUNCTIONS(LIBRARY_SYMBOL)};
    return library_load("libmicrohttpd.so.12", symbols, sizeof symbols / sizeof *symbols, &mhd);
}
