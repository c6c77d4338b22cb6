/*
 * Process 1 of the program's namespace. It starts the program with its fixed process id, reaps what is left to it,
 * and ends as the program did when the last process is gone. For several processes it calls the jacket's library.
 * It also starts the commands that join the group (joiners.c).
 * It does not end with the outer process: if that is killed, the program lives on, and its server still reaches it.
 */
#define _GNU_SOURCE
#include "join.h"
#include "../static_program.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static const char preload_name[] = "LD_PRELOAD=";

static char **preload_variable(const struct launch *launch)
{
    char **variable = launch->environment;
    while (strncmp(*variable, preload_name, strlen(preload_name)))
        variable++;
    return variable;
}

static pid_t start_program(const struct launch *launch, const struct options *options, const sigset_t *users_mask)
{
    pid_t wanted = (pid_t)launch->pid;
    struct sigaction reaping = {.sa_handler = SIG_DFL}, users;
    sigaction(SIGCHLD, &reaping, &users);
    struct clone_args arguments = {
        .exit_signal = SIGCHLD, .set_tid = (uintptr_t)&wanted, .set_tid_size = 1,
    };
    long pid = syscall(SYS_clone3, &arguments, sizeof arguments);
    if (pid < 0)
        fail(EXIT_KERNEL, "the kernel does not let a process id be chosen (clone3 with set_tid): %s.",
             strerror(errno));
    if (pid > 0)
        return (pid_t)pid;
    keep_thread_ids();
    char **preload = preload_variable(launch);
    const char *exe = options->uses_restorer ? unpack_restorer(options) : launch->exe;
    if (options->restart && !options->uses_restorer)
        *preload = preload_with_relocator(options, *preload);
    sigaction(SIGCHLD, &users, NULL);
    sigprocmask(SIG_SETMASK, users_mask, NULL);
    if (!options->restart)
        execute_command(launch, options);
    execve(exe, launch->argv, launch->environment);
    fail(EXIT_SYSTEM, "%s cannot be executed: %s.", exe, strerror(errno));
}

/*
 * A signal that reached the outer process is passed on, unless it was sent to the whole process group: then the
 * program, which is in that group too, has it already, and so have we: it is pending here, blocked, from outside.
 */
static void pass_on(pid_t program, const struct notice *notice)
{
    const struct timespec at_once = {0};
    siginfo_t pending;
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, notice->signal);
    int reached_us = sigtimedwait(&one, &pending, &at_once) == notice->signal && pending.si_pid == 0;
    if (!program) {
        kill(-1, notice->signal); /* all that it has left in the namespace: no terminal reaches a daemon */
        return;
    }
    if (notice->code == SI_KERNEL || (reached_us && getpgid(program) == getpgid(0)))
        return;
    if (notice->code == SI_QUEUE)
        sigqueue(program, notice->signal, (union sigval){.sival_ptr = (void *)(intptr_t)notice->value});
    else
        kill(program, notice->signal);
}

/*
 * A program that was killed or crashed is to go on from a checkpoint, with all its processes: the others end with this
 * one, before the outer one hears of it. Those of one that ended, or that was asked to end, live on.
 */
static bool died(int status)
{
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    return number && number != SIGHUP && number != SIGINT && number != SIGTERM && number != SIGPIPE;
}

/*
 * Under 'up', any failure is a crash. Without a door, one that follows a request to end is not. The server removes the
 * file before it terminates the program, so that all processes can finish their shutdown.
 */
static bool has_failed(const struct options *options, int code)
{
    char *path = beside_socket(options, "supervised");
    bool is_supervised = access(path, F_OK) == 0;
    free(path);
    bool was_asked = code == 128 + SIGHUP || code == 128 + SIGINT || code == 128 + SIGTERM;
    return is_supervised && code && (options->network == NETWORK_DOORS || !was_asked);
}

/* False when nobody is left to reap. */
static bool reap(const struct options *options, struct group_call *group, int channel)
{
    int status = 0;
    bool was_asked = false;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        joiners_reaped(pid, code);
        if (pid != group->first) {
            group->pid = pid;
            group->value = status;
            if (status)
                call_library(options, "jacket_group_reaped", group);
            continue;
        }
        group->first = 0;
        group->status = code;
        was_asked = WIFSIGNALED(status);
        if (died(status) || has_failed(options, code)) {
            kill(-1, SIGKILL);
            call_library(options, "jacket_group_died", group);
            return false;
        }
    }
    struct notice notice = {.kind = NOTICE_ENDED, .signal = group->status};
    if (was_asked && pid == 0) /* the user does not wait for what it has left */
        send(channel, &notice, sizeof notice, MSG_NOSIGNAL);
    return pid == 0;
}

/* Channel and listener have to make way for the program's descriptors. */
static void restart_group(const struct options *options, struct group_call *group, int *channel, int *listener)
{
    *channel = fcntl(*channel, F_DUPFD_CLOEXEC, JACKET_FD_FIRST);
    *listener = fcntl(*listener, F_DUPFD_CLOEXEC, JACKET_FD_FIRST);
    signal(SIGCHLD, SIG_DFL);
    keep_thread_ids();
    cap_stack_limits(options);
    const char *preload = group->preload;
    if (options->uses_restorer)
        unpack_restorer(options);
    else
        group->preload = preload_with_relocator(options, preload);
    if (!call_library(options, "jacket_group_restart", group))
        fail(EXIT_MISSING, "the jacket's library cannot be loaded: %s.", dlerror());
    group->preload = preload; /* for commands that join */
}

/* Once the first process has ended, this one stands for the program: then it takes SIGTERM too. */
static int watch_signals(int descriptor, const struct group_call *group)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, JACKET_SIGNAL);
    sigaddset(&signals, SUPERVISOR_SIGNAL);
    if (!group->first)
        sigaddset(&signals, SIGTERM);
    return signalfd(descriptor, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void serve(const struct options *options, struct group_call *group, int listener)
{
    struct pollfd waits[2 + 1 + JOINERS_MOST] = {{.fd = 0, .events = POLLIN}, {.fd = -1, .events = POLLIN}};
    while (reap(options, group, 0)) {
        struct notice notice;
        struct signalfd_siginfo seen = {0};
        waits[1].fd = watch_signals(waits[1].fd, group);
        if (poll(waits, 2 + joiners_waits(listener, waits + 2), -1) < 0)
            continue;
        joiners_serve(waits + 2, options, group);
        if (read(waits[1].fd, &seen, sizeof seen) == sizeof seen && seen.ssi_signo == JACKET_SIGNAL)
            call_library(options, "jacket_group_answer", group);
        if (seen.ssi_signo == SUPERVISOR_SIGNAL && seen.ssi_pid)
            call_library(options, "jacket_group_supervise", group);
        if (seen.ssi_signo == SIGTERM && !seen.ssi_pid)
            kill(-1, SIGTERM);
        if (!waits[0].revents)
            continue;
        if (recv(0, &notice, sizeof notice, MSG_DONTWAIT) != sizeof notice)
            waits[0].fd = -1; /* the outer process is gone */
        else
            pass_on(group->first, &notice);
    }
}

/*
 * Pipes must end when the program ends them, and folders must be free to unmount. The channel is 0 from now on, and
 * fills 1 and 2, so that no stream of a command that joins arrives there. The answer is the listener.
 */
static int keep_only(int channel, int listener)
{
    channel = fcntl(channel, F_DUPFD_CLOEXEC, STREAMS + 1);
    listener = dup2(listener, STREAMS);
    for (int fd = 0; fd < STREAMS; fd++)
        dup2(channel, fd);
    if (channel < 0 || close_range(listener < 0 ? STREAMS : STREAMS + 1, ~0u, 0) != 0 || chdir("/") != 0)
        _exit(EXIT_SYSTEM);
    return listener;
}

void run_init(const struct launch *launch, const struct options *options, int channel, const void *users_mask)
{
    struct group_call group = {.socket = options->socket, .member = options->member,
                               .preload = *preload_variable(launch) + strlen(preload_name)};
    if (getpid() != 1) /* only there does a signal to all mean the group alone */
        fail(EXIT_KERNEL, "the program has got no pid namespace of its own.");
    prctl(PR_SET_NAME, "jacket-init");
    sigset_t request; /* the outer process has not blocked it, if the user ignores it */
    sigemptyset(&request);
    sigaddset(&request, SUPERVISOR_SIGNAL);
    sigprocmask(SIG_BLOCK, &request, NULL);
    mount_proc();
    unpack_stub(options);
    int listener = joiners_listen(options);
    if (options->is_group)
        restart_group(options, &group, &channel, &listener);
    else
        group.first = start_program(launch, options, users_mask);
    serve(options, &group, keep_only(channel, listener));
    _exit(group.status);
}
