/* library.c - see library.h. */
#include "lib/base/library.h"

#include <dlfcn.h>
#include <string.h>

const char *
library_load(const char *soname, const char *const *symbols, size_t n, void *functions)
{
    void *library = dlopen(soname, RTLD_NOW | RTLD_LOCAL);
    if (!library)
        return dlerror();
    for (size_t i = 0; i < n; i++) {
        void *address = dlsym(library, symbols[i]);
        if (!address)
            return dlerror();
        memcpy((char *)functions + i * sizeof address, &address, sizeof address);
    }
    return NULL;
}
