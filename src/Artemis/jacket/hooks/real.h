/*
 * The C library's own functions behind the hooks, and what every hook file needs. The table is filled when the library
 * is loaded, and earlier only if another library's constructor calls a hook first: never in a signal handler.
 */
#ifndef CCR_JACKET_REAL_H
#define CCR_JACKET_REAL_H

#include "presence.h"
#include "reserved_signals.h"
#include "wire.h"

#include <aio.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <mntent.h>
#include <mqueue.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/msg.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <sys/sem.h>
#include <sys/sendfile.h>
#include <sys/shm.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/times.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>
#include <utime.h>
#include <utmp.h>
#include <wordexp.h>

/* A source file defines FILE_HOOKS if its hooks record file changes, and may run twice for one call (interposers.h). */
#ifdef FILE_HOOKS
#define HOOK __attribute__((visibility("default"), section("file_hooks")))
#else
#define HOOK __attribute__((visibility("default")))
#endif

/* Around a call in a hook that is written in assembly. They keep the stack aligned. */
#define SAVE_ARGUMENTS "push %rax\n push %rdi\n push %rsi\n push %rdx\n push %rcx\n push %r8\n push %r9\n"
#define RESTORE_ARGUMENTS "pop %r9\n pop %r8\n pop %rcx\n pop %rdx\n pop %rsi\n pop %rdi\n pop %rax\n"

typedef void (*signal_function)(int);

/* What programs built with _FORTIFY_SOURCE call for open without a mode. */
int __open_2(const char *path, int flags);
int __openat_2(int folder, const char *path, int flags);
/* What wrappers of open and connect call. */
int __open(const char *path, int flags, mode_t mode);
int __open64(const char *path, int flags, mode_t mode);
int __connect(int descriptor, const struct sockaddr *address, socklen_t length);
/* What wrappers of write call, and what _FORTIFY_SOURCE makes of dprintf. */
ssize_t __write(int descriptor, const void *buffer, size_t bytes);
ssize_t __pwrite64(int descriptor, const void *buffer, size_t bytes, off_t offset);
int __vdprintf_chk(int descriptor, int flag, const char *format, va_list values);
/* Since glibc 2.39. They give a pidfd in place of the process ID. */
extern __typeof__(posix_spawn) pidfd_spawn, pidfd_spawnp;
/* An older name of fopen. */
FILE *_IO_fopen(const char *path, const char *mode);

#define REAL_FUNCTIONS(X) \
    X(sigprocmask) X(pthread_sigmask) X(sigaction) X(signal) X(sigset) X(sigsuspend) X(sigwaitinfo) \
    X(kill) X(killpg) X(sigqueue) X(wait4) X(waitid) \
    X(sigtimedwait) X(signalfd) X(poll) X(ppoll) X(select) X(pselect) X(epoll_wait) X(epoll_pwait) X(epoll_pwait2) \
    X(nanosleep) X(clock_nanosleep) X(pause) X(sem_timedwait) X(sem_clockwait) X(clock_gettime) X(getrusage) X(times) \
    X(read) X(readv) X(write) X(writev) X(recv) X(recvfrom) X(recvmsg) X(recvmmsg) X(send) X(sendto) X(sendmsg) \
    X(sendmmsg) X(accept4) X(connect) X(setsockopt) X(shutdown) X(listen) X(getsockname) X(getpeername) X(flock) \
    X(pwrite) X(pwritev) X(pwritev2) X(__open) X(__open64) X(__connect) X(pidfd_spawn) X(pidfd_spawnp) \
    X(fallocate) X(posix_fallocate) X(sendfile) X(splice) X(copy_file_range) X(__write) X(__pwrite64) X(aio_write) \
    X(lio_listio) X(backtrace_symbols_fd) X(ioctl) X(vdprintf) X(__vdprintf_chk) \
    X(close) X(close_range) X(dup) X(dup2) X(dup3) X(fcntl) X(fcntl64) \
    X(timer_create) X(timer_delete) X(timer_settime) X(eventfd) X(pthread_create) X(sigaltstack) \
    X(_Fork) X(clone) X(execve) X(execvpe) X(fexecve) X(execveat) X(posix_spawn) X(posix_spawnp) X(system) X(popen) \
    X(shm_open) X(shm_unlink) X(sem_open) X(sem_unlink) X(mq_open) X(inotify_add_watch) \
    X(shmget) X(shmat) X(semget) X(msgget) X(msgrcv) X(msgsnd) X(semctl) X(semtimedop) \
    X(open) X(openat) X(__open_2) X(__openat_2) X(fopen) X(freopen) X(mkostemps) X(mkdtemp) X(truncate) X(ftruncate) \
    X(unlink) X(unlinkat) X(remove) X(rmdir) X(rename) X(renameat) X(renameat2) X(link) X(linkat) X(symlink) \
    X(symlinkat) X(mkdirat) X(mkfifo) X(mkfifoat) X(mknodat) X(bind) \
    X(chown) X(lchown) X(fchown) X(fchownat) X(dlopen) X(dlmopen) X(mprotect) X(pkey_mprotect) X(prctl) \
    X(_IO_fopen) X(setmntent) X(open_by_handle_at) X(wordexp) X(updwtmp) X(utmpname) X(pututline) \
    X(chmod) X(lchmod) X(fchmod) X(fchmodat) X(utime) X(utimensat) X(futimens) X(futimesat) X(utimes) \
    X(lutimes) X(futimes) X(setxattr) X(lsetxattr) X(fsetxattr) X(removexattr) X(lremovexattr) X(fremovexattr) \
    X(stat) X(lstat) X(fstat) X(fstatat) X(statx) X(readdir64) X(readdir64_r) X(scandirat64)

/* The C library also exports these with two underscores in front. */
#define ALIASED_FUNCTIONS(X) X(close) X(dup2) X(sigaction) X(nanosleep) X(sigsuspend) X(poll) X(select)

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations" /* sigset is old, and is still called */
struct real_functions {
    bool ready;
#define DECLARE(name) __typeof__(&name) name;
    REAL_FUNCTIONS(DECLARE)
#undef DECLARE
#define DECLARE(name) __typeof__(&name) alias_of_##name;
    ALIASED_FUNCTIONS(DECLARE)
#undef DECLARE
};
#pragma GCC diagnostic pop

extern struct real_functions real_functions;
void find_real_functions(void);
/* If set, the file hooks of this thread call these instead. */
extern __thread const struct real_functions *file_functions __attribute__((tls_model("initial-exec")));

static inline const struct real_functions *real(void)
{
#ifdef FILE_HOOKS
    if (file_functions)
        return file_functions;
#endif
    if (__builtin_expect(!real_functions.ready, 0))
        find_real_functions();
    return &real_functions;
}

/* What the hook of such an alias calls. A library that wraps the function and calls the alias has passed its hook. */
#define ALIAS_TARGET(name) \
    (real()->name == real()->alias_of_##name || filter_covers((uint64_t)__builtin_return_address(0)) \
         ? name \
         : real()->alias_of_##name)

/*
 * Whether an interruption was a checkpoint's and nothing else's: the jacket's generation has changed, and no handler
 * of the program has run in this thread meanwhile. Only then may the program not see it.
 */
struct watch {
    uint64_t generation;
    uint64_t handled;
    int error; /* errno as it was: a call that succeeds in the end leaves it alone */
};

/* masks.c: counts the runs of the program's own handlers in this thread. */
extern __thread uint64_t handlers_run __attribute__((tls_model("initial-exec")));

static inline struct watch watch_begin(void)
{
    return (struct watch){.generation = jacket_generation(), .handled = handlers_run, .error = errno};
}

static inline bool only_checkpoint(struct watch *watch)
{
    uint64_t generation = jacket_generation();
    if (generation == watch->generation || handlers_run != watch->handled)
        return false;
    watch->generation = generation;
    return true;
}

/* True if a call that answered -1 is to be made again. */
static inline bool again(struct watch *watch, long result)
{
    if (__builtin_expect(result != -1 || errno != EINTR || !only_checkpoint(watch), 1))
        return false;
    errno = watch->error;
    return true;
}

/* deadlines.c: relative waits are cut by what has passed already. A deadline of no limit is not read from the clock. */
struct deadline {
    bool limited;
    struct timespec at;
};

struct deadline deadline_in(const struct timespec *relative);
struct deadline deadline_in_ms(int milliseconds);
struct timespec time_left(const struct deadline *deadline);
int time_left_ms(const struct deadline *deadline);

/* masks.c: a copy of the set without the jacket's signal; NULL stays NULL. */
const sigset_t *without_jacket(const sigset_t *set, sigset_t *copy);

#endif
