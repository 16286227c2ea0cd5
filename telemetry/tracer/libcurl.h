/* libcurl.h - the functions of libcurl, which is loaded on demand (lib/base/library.h). */
#ifndef KVSTASH_TRACER_LIBCURL_H
#define KVSTASH_TRACER_LIBCURL_H

#include <curl/curl.h>

#include "lib/base/library.h"

#define LIBCURL_FUNCTIONS(F)                                                                       \
    F(curl_, easy_cleanup)                                                                         \
    F(curl_, easy_getinfo)                                                                         \
    F(curl_, easy_header)                                                                          \
    F(curl_, easy_init)                                                                            \
    F(curl_, easy_setopt)                                                                          \
    F(curl_, easy_strerror)                                                                        \
    F(curl_, easy_unescape)                                                                        \
    F(curl_, free)                                                                                 \
    F(curl_, getdate)                                                                              \
    F(curl_, global_cleanup)                                                                       \
    F(curl_, global_init)                                                                          \
    F(curl_, multi_add_handle)                                                                     \
    F(curl_, multi_cleanup)                                                                        \
    F(curl_, multi_info_read)                                                                      \
    F(curl_, multi_init)                                                                           \
    F(curl_, multi_perform)                                                                        \
    F(curl_, multi_poll)                                                                           \
    F(curl_, multi_remove_handle)                                                                  \
    F(curl_, slist_append)                                                                         \
    F(curl_, slist_free_all)

struct libcurl {
    LIBCURL_FUNCTIONS(LIBRARY_POINTER)
};
/* Valid after libcurl_load, also in children. */
extern struct libcurl libcurl;

/* Returns NULL, or why the library cannot be loaded. */
const char *libcurl_load(void);

#endif
