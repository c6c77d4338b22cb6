/*
 * Writes a file without the C library, as Rust's rustix does. It is built as a program and as libraries. The program
 * saves each line of its input. With READS_ONLY, it makes only calls that change nothing.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>

static inline long call(long number, long a, long b, long c)
{
    __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c) : "rcx", "r11", "memory");
    return number;
}

long save(const char *name)
{
#ifdef READS_ONLY
    return call(SYS_close, call(SYS_open, (long)name, O_RDONLY | O_CLOEXEC, 0), 0, 0);
#else
    long fd = call(SYS_open, (long)name, O_WRONLY | O_CREAT | O_APPEND, 0644);
    call(SYS_write, fd, (long)"saved\n", sizeof "saved");
    return call(SYS_close, fd, 0, 0);
#endif
}

int main(void)
{
    for (char name[256]; fgets(name, sizeof name, stdin); (void)fflush(stdout)) {
        name[strcspn(name, "\n")] = 0;
        printf("%ld\n", save(name));
    }
    return 0;
}
