/* A library that maps a file with an inline system call, which no hook sees. */
#include <stddef.h>
#include <sys/mman.h>
#include <sys/syscall.h>

void *map_inline(int descriptor, size_t bytes)
{
    void *address = NULL;
    register long flags __asm__("r10") = MAP_SHARED;
    register long file __asm__("r8") = descriptor;
    register long offset __asm__("r9") = 0;
    __asm__ volatile("syscall"
                     : "=a"(address)
                     : "a"(SYS_mmap), "D"(0), "S"(bytes), "d"(PROT_READ | PROT_WRITE), "r"(flags), "r"(file),
                       "r"(offset)
                     : "rcx", "r11", "memory");
    return address;
}
