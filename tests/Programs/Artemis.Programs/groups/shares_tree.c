/* Parents, process groups, sessions, zombies; and children that no checkpoint can hold. */
#include "shares.h"

#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

static void keep_place(void)
{
    pid_t self = getpid(), parent = getppid(), group = getpgid(0), session = getsid(0);
    hold();
    MUST(self == getpid() && parent == getppid() && group == getpgid(0) && session == getsid(0));
    while (wait(NULL) > 0) /* their parent must not change before they have looked */
        continue;
    done();
}

/* Its parent founds what it is told to, and ends. */
static void orphan(int (*found)(void))
{
    pid_t parent = fork();
    if (parent == 0) {
        MUST(found() >= 0);
        if (member())
            _exit(0);
        UNTIL(getppid() == 1);
        keep_place();
    }
    MUST(status_of(parent) == 0);
}

static void sessions(void)
{
    orphan(setsid);
    orphan(setpgrp);
    orphan(getpid);
    if (!member()) {
        if (!member())
            keep_place();
        MUST(setsid() > 0);
        if (!member())
            keep_place();
        orphan(getpid);
        orphan(setpgrp);
        keep_place();
    }
    hold();
}

static void groups(void)
{
    pid_t leader = member();
    if (!leader) {
        MUST(setpgid(0, 0) == 0);
        keep_place();
    }
    UNTIL(getpgid(leader) == leader);
    if (!member()) {
        MUST(setpgid(0, leader) == 0);
        keep_place();
    }
    hold();
}

static volatile int told;

/* Not UNTIL: the handler may end the sleep, which is no fault. */
static void await_told(void)
{
    while (!told)
        usleep(5000);
}

static void on_child(int number)
{
    told += number == SIGCHLD;
}

static void zombies(void)
{
    siginfo_t info;
    pid_t ended = fork();
    if (!ended)
        _exit(42);
    pid_t killed = fork();
    if (!killed)
        raise(SIGTERM);
    MUST(waitid(P_PID, ended, &info, WEXITED | WNOWAIT) == 0 && waitid(P_PID, killed, &info, WEXITED | WNOWAIT) == 0);
    signal(SIGCHLD, on_child);
    hold();
    MUST(!told && status_of(ended) == 42 << 8 && status_of(killed) == SIGTERM && wait(NULL) == -1);
    pid_t next = fork();
    if (!next)
        _exit(0);
    MUST(next > killed);
}

static void *in_thread(void *unused)
{
    pid_t child = member();
    if (!child)
        keep_place();
    others->held++;
    MUST(status_of(child) == 0);
    return unused;
}

static void threads(void)
{
    pthread_t thread;
    if (!member()) {
        MUST(pthread_create(&thread, NULL, in_thread, NULL) == 0 && pthread_join(thread, NULL) == 0);
        done();
    }
    hold();
}

static void raw(void)
{
    others->begun++;
    if (syscall(SYS_fork) == 0)
        keep_place();
    hold();
}

static void title(void)
{
    if (!member()) {
        strcpy(program_invocation_name, "a worker");
        hold();
        expect(open("/proc/self/cmdline", O_RDONLY), "a worker");
        done();
    }
    hold();
}

static void shell(void)
{
    FILE *pipe = popen("ulimit -s 200000; echo \"it's $0\"; exec env -i sh -c 'until [ -e go ]; do sleep 0.1; done; "
                       "env | grep -c -e JACKET -e LD_PRELOAD; exit 7'", "r");
    expect(fileno(pipe), "it's sh\n");
    hold();
    expect(fileno(pipe), "0\n");
    MUST(pclose(pipe) == 7 << 8);
}

static void one_folder(void)
{
    others->begun++;
    if (syscall(SYS_clone, CLONE_FS | SIGCHLD, 0, 0, 0, 0) == 0)
        keep_place();
    hold();
}

static void adopted(void)
{
    MUST(prctl(PR_SET_CHILD_SUBREAPER, 1) == 0);
    if (!member()) {
        if (setsid() < 0 || fork())
            _exit(0);
        UNTIL(getppid() == first);
        keep_place();
    }
    hold();
}

static void on_continue(int number)
{
    told += number == SIGCONT;
}

static void *count_on(void *steps)
{
    for (;; usleep(1000)) /* a handler may run on this thread */
        ++*(_Atomic int *)steps;
    return NULL;
}

/* With a second thread, and a child that is stopped, too. It hears of one SIGCONT. */
static void stop_with_child(_Atomic int *steps)
{
    pthread_t thread;
    pid_t child = fork();
    if (!child)
        _exit(raise(SIGSTOP));
    MUST(waitpid(child, NULL, WUNTRACED) == child && pthread_create(&thread, NULL, count_on, steps) == 0);
    signal(SIGCONT, on_continue);
    raise(SIGSTOP);
    await_told();
    MUST(waitpid(child, NULL, WUNTRACED | WCONTINUED | WNOHANG) == 0 && kill(child, SIGCONT) == 0);
    _exit(status_of(child) || told != 1);
}

/* The parent has heard of one stop by wait, and not yet of the other. */
static void stopped(void)
{
    siginfo_t info;
    int status;
    _Atomic int *steps = shared_memory(sizeof *steps);
    pid_t child = fork();
    if (!child)
        stop_with_child(steps);
    MUST(waitpid(child, NULL, WUNTRACED) == child);
    signal(SIGCHLD, on_child);
    pid_t untold = fork();
    if (!untold)
        _exit(setpgid(0, 0) || signal(SIGTTIN, SIG_DFL) == SIG_ERR || raise(SIGTTIN));
    MUST(waitid(P_PID, untold, &info, WSTOPPED | WNOWAIT) == 0);
    await_told();
    int before = *steps;
    hold();
    MUST(told == 1 && *steps == before && waitpid(child, NULL, WUNTRACED | WCONTINUED | WNOHANG) == 0);
    MUST(waitpid(untold, &status, WUNTRACED | WNOHANG) == untold && WSTOPSIG(status) == SIGTTIN);
    MUST(kill(child, SIGCONT) == 0 && status_of(child) == 0 && kill(untold, SIGCONT) == 0 && status_of(untold) == 0);
}

static void on_timer(union sigval steps)
{
    ++*(_Atomic int *)steps.sival_ptr;
}

/* A timer that runs a function in a thread goes on doing that, until it is deleted. */
static void timer_threads(void)
{
    static _Atomic int steps;
    timer_t timer;
    struct sigevent event = {.sigev_notify = SIGEV_THREAD, .sigev_notify_function = on_timer,
                             .sigev_value.sival_ptr = &steps};
    MUST(timer_create(CLOCK_MONOTONIC, &event, &timer) == 0);
    MUST(timer_settime(timer, 0, &(struct itimerspec){{0, 5000000}, {0, 1}}, NULL) == 0);
    UNTIL(steps);
    hold();
    int before = steps;
    UNTIL(steps > before + 2);
    MUST(timer_delete(timer) == 0 && timer_delete(timer) == -1);
}

static void small_files(void)
{
    if (!member()) {
        MUST(setrlimit(RLIMIT_FSIZE, &(struct rlimit){4096, 4096}) == 0);
        keep_place();
    }
    hold();
}

KINDS({"sessions", sessions}, {"groups", groups}, {"zombies", zombies}, {"threads", threads}, {"raw", raw},
      {"title", title}, {"shell", shell}, {"one-folder", one_folder}, {"adopted", adopted}, {"stopped", stopped},
      {"small-files", small_files}, {"timer-threads", timer_threads})
