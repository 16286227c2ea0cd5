/* liblzf.h - the header of liblzf, which Debian installs in a folder and other systems do not.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_FORMAT_LIBLZF_H
#define KVSTASH_FORMAT_LIBLZF_H

#if __has_include(<lzf.h>)
#include <lzf.h>
#else
#include <liblzf/lzf.h>
#endif

#endif
