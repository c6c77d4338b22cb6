#define _GNU_SOURCE
#include "code.h"
#include <fcntl.h>
#include "end_restart.h"
#include "syscalls.h"

/* As a debugger sets a breakpoint. */
void code_write(uint64_t address, const void *bytes, uint64_t length)
{
    long memory = RAW(SYS_openat, AT_FDCWD, "/proc/self/mem", O_WRONLY | O_CLOEXEC, 0);
    if (RAW(SYS_pwrite64, memory, bytes, length, address) != (long)length)
        end_restart("a page cannot be written through /proc/self/mem, which MemoryDenyWriteExecute requires", address);
    RAW(SYS_close, memory);
}
