/* Replaces functions of the C library, and calls the next ones. Its open turns "virtual/" into "state/". */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#define NEXT(name) ((int (*)(const void *, ...))dlsym(RTLD_NEXT, name))

/* The jacket has one hook for both names. */
int open(const char *path, int flags, int mode)
{
    char other[256];
    if (strncmp(path, "virtual/", strlen("virtual/")) == 0 &&
        snprintf(other, sizeof other, "state%s", strchr(path, '/')) > 0)
        path = other;
    return NEXT("open64")(path, flags, mode);
}

int alias_of_close(int fd) __asm__("__close");

int close(int fd)
{
    return alias_of_close(fd);
}

/* Each of these ends with a jump. */
#define PASS(name) \
    int pass_##name(const void *a, long b, long c, long d, long e) __asm__(#name); \
    int pass_##name(const void *a, long b, long c, long d, long e) \
    { \
        return NEXT(#name)(a, b, c, d, e); \
    }

PASS(rename)
PASS(renameat2)
PASS(mkdirat)
PASS(rmdir)
PASS(system)
PASS(eventfd)
PASS(pthread_create)
