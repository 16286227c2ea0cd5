/* pause.h - one step of a spin loop, which waits for a store of another processor.
 *
 * Process: any. Locks: none. Fails: never.
 */
#ifndef KVSTASH_BASE_PAUSE_H
#define KVSTASH_BASE_PAUSE_H

/* Yields the core to its other hardware thread for some dozen cycles. */
static inline void
pause_briefly(void)
{
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("isb"); /* "yield" does nothing on most arm64 cores */
#endif
}

#endif
