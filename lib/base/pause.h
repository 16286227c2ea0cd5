/* pause.h - one step of waiting for a word that another processor is about to change.
 *
 * Process: any. Locks: none. Fails: never.
 */
#ifndef KVSTASH_BASE_PAUSE_H
#define KVSTASH_BASE_PAUSE_H

/* Leaves the core's other thread more of it for some dozen cycles. */
static inline void
pause_briefly(void)
{
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("isb"); /* "yield" does nothing on most of them */
#endif
}

#endif
