/* mhd.h - the functions of libmicrohttpd, which is loaded on demand (lib/base/library.h). */
#ifndef KVSTASH_WEB_MHD_H
#define KVSTASH_WEB_MHD_H

#include <microhttpd.h>

#include "lib/base/library.h"

#define MHD_FUNCTIONS(F)                                                                           \
    F(MHD_, add_connection)                                                                        \
    F(MHD_, add_response_header)                                                                   \
    F(MHD_, basic_auth_get_username_password)                                                      \
    F(MHD_, create_response_from_buffer)                                                           \
    F(MHD_, destroy_response)                                                                      \
    F(MHD_, free)                                                                                  \
    F(MHD_, get_connection_info)                                                                   \
    F(MHD_, get_daemon_info)                                                                       \
    F(MHD_, get_timeout)                                                                           \
    F(MHD_, lookup_connection_value)                                                               \
    F(MHD_, queue_response)                                                                        \
    F(MHD_, run)                                                                                   \
    F(MHD_, start_daemon)                                                                          \
    F(MHD_, stop_daemon)

struct mhd {
    MHD_FUNCTIONS(LIBRARY_POINTER)
};
/* Valid after mhd_load, also in children. */
extern struct mhd mhd;

/* Returns NULL, or why the library cannot be loaded. */
const char *mhd_load(void);

#endif
