/*
 * Advice that stays with memory (madvise, mlock, a stack that grows) is told by /proc/self/smaps alone, which is slow
 * to read for a large program: it is read only once the program has given some. These call the kernel by themselves,
 * since allocators call them before the C library's functions can be looked for. Shared memory that is given back, or
 * written through a second mapping, changes without a mark: that is noted too.
 */
#define _GNU_SOURCE
#include "real.h"
#include "file_access.h"
#include "generated_code.h"
#include "shared_with_traps.h"
#include "hints.h"
#include "notes.h"
#include "pagemap.h"
#include "syscalls.h"

#include <linux/futex.h>
#include <stdarg.h>
#include <sys/mman.h>

#define WIPE_ON_FORK 18 /* MADV_WIPEONFORK */

static long answer(long result)
{
    if (result >= 0 || result < -4095)
        return result;
    errno = (int)-result;
    return -1;
}

/* .NET keeps its reserved addresses out of core dumps. They have no content, so that advice is only a hint. */
static bool is_inaccessible(const void *address)
{
    return RAW(SYS_futex, address, FUTEX_CMP_REQUEUE_PRIVATE, 0, 0, address, 0) == -EFAULT;
}

long advise_memory(void *address, size_t octets, int advice)
{
    if (advice == MADV_DONTFORK || advice == WIPE_ON_FORK || (advice == MADV_DONTDUMP && !is_inaccessible(address)))
        hooks_note_advice();
    if (advice == MADV_REMOVE)
        hooks_note_unmarked();
    long result = RAW(SYS_madvise, address, octets, advice);
    if (advice == MADV_REMOVE) /* a checkpoint may have come in between */
        hooks_note_unmarked();
    if (result == 0)
        hints_note((uint64_t)address, octets, advice);
    if (advice == GUARD_INSTALL && result == 0)
        hooks_note_guards();
    return result;
}

HOOK int madvise(void *address, size_t octets, int advice)
{
    return (int)answer(advise_memory(address, octets, advice));
}

HOOK void *mmap(void *address, size_t octets, int protection, int flags, int descriptor, off_t offset)
{
    if (flags & (MAP_GROWSDOWN | MAP_LOCKED))
        hooks_note_advice();
    generated_code_before_call(SYS_mmap, (long)address, 0, protection, flags);
    long result = RAW(SYS_mmap, address, octets, protection, flags, descriptor, offset);
    if (result > 0)
        hints_forget((uint64_t)result, octets);
    if (result > 0 && (flags & MAP_SHARED) && !(flags & MAP_ANONYMOUS))
        file_access_mapped(descriptor);
    return (void *)answer(result);
}

extern __typeof__(mmap) mmap64 __attribute__((visibility("default"), alias("mmap")));

HOOK void *mremap(void *address, size_t octets, size_t new_octets, int flags, ...)
{
    va_list more;
    va_start(more, flags);
    void *to = flags & (MREMAP_FIXED | MREMAP_DONTUNMAP) ? va_arg(more, void *) : 0;
    va_end(more);
    long result = RAW(SYS_mremap, address, octets, new_octets, flags, to);
    if (!octets || (flags & MREMAP_DONTUNMAP))
        hooks_note_unmarked();
    file_access_remapped();
    return (void *)answer(result);
}

HOOK int mlock(const void *address, size_t octets)
{
    hooks_note_advice();
    return (int)answer(RAW(SYS_mlock, address, octets));
}

HOOK int mlock2(const void *address, size_t octets, unsigned flags)
{
    hooks_note_advice();
    return (int)answer(RAW(SYS_mlock2, address, octets, flags));
}

long lock_all_memory(int flags)
{
    if (jacket_is_on() && (flags & MCL_CURRENT))
        flags |= MCL_ONFAULT; /* or the kernel would populate the whole arena */
    long result = RAW(SYS_mlockall, flags);
    if (result == 0) {
        hooks_note_advice();
        hooks_note_locked(flags);
    }
    return result;
}

HOOK int mlockall(int flags)
{
    return (int)answer(lock_all_memory(flags));
}

HOOK int munlockall(void)
{
    hooks_note_locked(0);
    return (int)answer(RAW(SYS_munlockall));
}
