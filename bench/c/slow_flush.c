/* Preloaded into a database or a node: every flush is counted, and takes some microseconds more, as on a disk without a
   protected cache. Both numbers are in the file that CCR_SLOW_FLUSH names. The runtime of .NET finds libc's functions
   by dlsym, so that is answered too. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static void *real(const char *name) {
  static void *(*find)(void *, const char *);
  if (!find) find = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
  if (!find) find = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.2.5");
  return find(RTLD_NEXT, name);
}

static volatile struct shared {
  int64_t delay_us, count;
} *shared;

__attribute__((constructor)) static void share(void) {
  const char *path = getenv("CCR_SLOW_FLUSH");
  int fd = path ? open(path, O_RDWR) : -1;
  shared = mmap(0, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (shared == MAP_FAILED) {
    perror("CCR_SLOW_FLUSH");
    _exit(2);
  }
  close(fd);
}

static void wait_a_flush(void) {
  long us = shared->delay_us;
  __atomic_add_fetch(&shared->count, 1, __ATOMIC_RELAXED);
  if (us > 0) {
    struct timespec t = {us / 1000000, us % 1000000 * 1000};
    nanosleep(&t, 0);
  }
}

int fsync(int fd) {
  static int (*next)(int);
  if (!next) next = real("fsync");
  wait_a_flush();
  return next(fd);
}

int fdatasync(int fd) {
  static int (*next)(int);
  if (!next) next = real("fdatasync");
  wait_a_flush();
  return next(fd);
}

int msync(void *at, size_t length, int flags) {
  static int (*next)(void *, size_t, int);
  if (!next) next = real("msync");
  if (flags & MS_SYNC) wait_a_flush();
  return next(at, length, flags);
}

void *dlsym(void *handle, const char *name) {
  static void *(*next)(void *, const char *);
  if (!strcmp(name, "fsync")) return (void *)fsync;
  if (!strcmp(name, "fdatasync")) return (void *)fdatasync;
  if (!next) next = real("dlsym");
  return next(handle, name);
}
