/* What ordinary services do: they set limits, run out of descriptors, watch children and poll clocks. */
#include "holds.h"

#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

static void *poll_clock(void *clock)
{
    struct timespec now;
    while (clock_gettime(*(clockid_t *)clock, &now) == 0)
        continue;
    wrong("the clock cannot be read");
}

static void start_pollers(clockid_t clock, int count)
{
    pthread_t thread;
    third = clock;
    while (count--)
        MUST(pthread_create(&thread, NULL, poll_clock, &third) == 0);
}

static void cpu_clock_enter(void)
{
    start_pollers(CLOCK_PROCESS_CPUTIME_ID, 3);
}

static void wall_clock_enter(void)
{
    start_pollers(CLOCK_MONOTONIC, 3);
}

static void has_limit(int resource, rlim_t value)
{
    struct rlimit limit;
    MUST(getrlimit(resource, &limit) == 0 && limit.rlim_cur == value && limit.rlim_max == value);
}

static void *idle(void *unused)
{
    pause();
    return unused;
}

static void no_forks_enter(void)
{
    pthread_t thread;
    MUST(pthread_create(&thread, NULL, idle, NULL) == 0 && setrlimit(RLIMIT_NPROC, &(struct rlimit){0}) == 0);
}

static void no_forks_look(void)
{
    has_limit(RLIMIT_NPROC, 0);
}

static void fill_up_to(int limit)
{
    third = limit;
    MUST(setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit, limit}) == 0);
    while (open("/dev/null", O_RDONLY) >= 0)
        continue;
}

static void full_enter(void)
{
    fill_up_to(1024);
}

static void start_child(void)
{
    other = fork();
    if (other == 0)
        pause();
}

static void few_enter(void)
{
    fill_up_to(64);
    start_child();
}

static void full_look(void)
{
    MUST(!other || kill(other, SIGKILL) == 0);
    has_limit(RLIMIT_NOFILE, third);
    MUST(fcntl(third - 1, F_GETFD) == 0 && fcntl(0, F_DUPFD, third) == -1);
}

static int reaped;

static void pidfd_enter(void)
{
    start_child();
    reaped = (int)syscall(SYS_pidfd_open, other, 0);
    MUST(kill(other, SIGKILL) == 0 && wait(NULL) == other);
    start_child();
    one = (int)syscall(SYS_pidfd_open, other, O_NONBLOCK);
    third = epoll_create1(0);
    MUST(epoll_ctl(third, EPOLL_CTL_ADD, one, &(struct epoll_event){EPOLLIN, {.fd = one}}) == 0);
}

static void pidfd_look(void)
{
    struct epoll_event event;
    siginfo_t info;
    MUST(epoll_wait(third, &event, 1, 0) == 0 && (fcntl(one, F_GETFL) & O_NONBLOCK));
    MUST(syscall(SYS_pidfd_send_signal, one, SIGKILL, NULL, 0) == 0);
    MUST(epoll_wait(third, &event, 1, 30000) == 1 && event.data.fd == one);
    MUST(epoll_ctl(third, EPOLL_CTL_DEL, one, NULL) == 0);
    MUST(waitid((idtype_t)3 /* P_PIDFD */, one, &info, WEXITED) == 0 && info.si_pid == other);
    MUST(poll(&(struct pollfd){.fd = reaped, .events = POLLIN}, 1, 0) == 1);
    MUST(syscall(SYS_pidfd_send_signal, reaped, 0, NULL, 0) == -1 && errno == ESRCH);
}

static void no_async_io(void)
{
    MUST(syscall(SYS_io_uring_setup, 1, NULL) == -1 && errno == ENOSYS);
    MUST(syscall(SYS_io_setup, 1, NULL) == -1 && errno == ENOSYS);
}

int main(int count, char **arguments)
{
    static const struct kind kinds[] = {
        {"cpu-clock", cpu_clock_enter, nothing_look}, {"wall-clock", wall_clock_enter, nothing_look},
        {"no-forks", no_forks_enter, no_forks_look}, {"full", full_enter, full_look}, {"few", few_enter, full_look},
        {"pidfd", pidfd_enter, pidfd_look}, {"async-io", no_async_io, no_async_io}, {0},
    };
    return hold(count, arguments, kinds);
}
