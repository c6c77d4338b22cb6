/*
 * Process 1 starts the commands that join. Each leads a session of its own: the terminal of the first program is not
 * its, and that of its caller cannot be had from here. So the caller passes on all signals, those of keys too.
 */
#define _GNU_SOURCE
#include "join.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/sched.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* A place is taken as long as its caller is connected, or the command's process group has a member. */
static struct joiner {
    int channel;  /* 0: the caller has gone */
    pid_t pid;    /* 0: not started yet */
    bool has_ended;
} joiners[JOINERS_MOST];

static struct joined_streams streams[JOINERS_MOST];
static unsigned places; /* that were ever taken */

struct sockaddr_un join_address(const char *servers_socket)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *slash = strrchr(servers_socket, '/');
    snprintf(address.sun_path, sizeof address.sun_path, "%.*sjoin.sock", slash ? (int)(slash + 1 - servers_socket) : 0,
             servers_socket);
    return address;
}

int joiners_listen(const struct options *options)
{
    struct sockaddr_un address = join_address(options->socket);
    int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    unlink(address.sun_path);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && chmod(address.sun_path, 0600) == 0
        && listen(listener, JOINERS_MOST) == 0)
        return listener;
    close(listener);
    return -1;
}

static struct joiner *free_place(void)
{
    for (unsigned i = 0; i < JOINERS_MOST; i++)
        if (!joiners[i].channel && !joiners[i].pid)
            return &joiners[i];
    return NULL;
}

/* While no place is free, callers wait. */
nfds_t joiners_waits(int listener, struct pollfd *waits)
{
    waits[0] = (struct pollfd){.fd = free_place() ? listener : -1, .events = POLLIN};
    for (unsigned i = 0; i < places; i++)
        waits[1 + i] = (struct pollfd){.fd = joiners[i].channel ?: -1, .events = POLLIN};
    return 1 + places;
}

static void let_go(struct joiner *one)
{
    close(one->channel);
    one->channel = 0;
}

static void tell_end(struct joiner *one, int status)
{
    if (!one->channel)
        return;
    send(one->channel, &(struct notice){.kind = NOTICE_ENDED, .signal = status}, sizeof(struct notice),
         MSG_NOSIGNAL | MSG_DONTWAIT);
    let_go(one);
}

/* The right to choose ids, which process 1 hands down at a restart. */
static void keep_no_rights(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2];
    if (geteuid() == 0 || syscall(SYS_capget, &header, data) != 0)
        return;
    data[0].inheritable = data[1].inheritable = 0;
    syscall(SYS_capset, &header, data);
}

/* As a child of the first program has it: the library's name is as long, and it connects at its first cut. */
static char **environment_of(char **callers, const struct options *options, const char *preload)
{
    struct options as_child = *options;
    as_child.restart = 0;
    as_child.library_at = strndup(preload, strcspn(preload, ":"));
    char **environment = jacket_environment(callers, &as_child);
    for (char **variable = environment; *variable; variable++)
        if (!strcmp(*variable, "JACKET_MODE=run"))
            *variable = "JACKET_MODE=sub";
    return environment;
}

static void become(struct launch *launch, const struct join_request *request, const int *given)
{
    setsid();
    for (int fd = 0; fd < STREAMS; fd++)
        if (given[fd] < 0 || dup2(given[fd], fd) < 0)
            close(fd);
    close_range(STREAMS, ~0u, 0);
    if (chdir(launch->cwd) != 0)
        fail(EXIT_MISSING, "the group cannot enter the directory %s: %s.", launch->cwd, strerror(errno));
    umask(request->umask);
    set_limits(launch);
    keep_no_rights();
    for (int number = 1; number <= SIGRTMAX; number++)
        signal(number, sigismember(&request->ignored, number) == 1 ? SIG_IGN : SIG_DFL);
    sigset_t blocked = request->blocked;
    sigaddset(&blocked, JACKET_SIGNAL); /* until the jacket has its handler */
    sigprocmask(SIG_SETMASK, &blocked, NULL);
}

/* With the id that its caller has outside, where that is free: a signal to the id in a pid file then arrives. */
static pid_t fork_as_caller(const struct join_request *request)
{
    pid_t wanted = (pid_t)request->pid;
    struct clone_args arguments = {.exit_signal = SIGCHLD, .set_tid = (uintptr_t)&wanted, .set_tid_size = 1};
    long pid = syscall(SYS_clone3, &arguments, sizeof arguments);
    if (pid < 0)
        pid = syscall(SYS_clone3, &(struct clone_args){.exit_signal = SIGCHLD}, sizeof arguments);
    return (pid_t)pid;
}

/* What came: the record, then the streams. -1 stands for one that is closed. */
static bool receive(int channel, struct join_request *request, int *descriptors)
{
    union join_control control = {0};
    struct msghdr message = {.msg_iov = &(struct iovec){request, sizeof *request}, .msg_iovlen = 1,
                             .msg_control = &control, .msg_controllen = sizeof control};
    ssize_t got = recvmsg(channel, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    size_t count = control.head.cmsg_type == SCM_RIGHTS ? (control.head.cmsg_len - CMSG_LEN(0)) / sizeof(int) : 0;
    size_t used = 0;
    for (int i = 0; i <= STREAMS; i++) {
        descriptors[i] = -1;
        if (used < count && (!i || (request->open_streams & 1u << (i - 1))))
            memcpy(&descriptors[i], CMSG_DATA(&control.head) + used++ * sizeof(int), sizeof(int));
    }
    return got == sizeof *request && request->version == JOIN_VERSION && count;
}

static void note_streams(struct joined_streams *noted, const int *given)
{
    struct stat file;
    *noted = (struct joined_streams){0};
    for (int fd = 0; fd < STREAMS; fd++)
        if (fstat(given[fd], &file) == 0) {
            noted->device[fd] = file.st_dev;
            noted->inode[fd] = file.st_ino;
        }
}

/* In the child, which also says what goes wrong: process 1 must not wait for a terminal, or for a pipe that is full. */
static void start(const int *descriptors, const struct join_request *request, const struct options *options,
                  const char *preload, bool can_join)
{
    char path[32];
    struct launch launch = {0};
    dup2(descriptors[1 + STDERR_FILENO], STDERR_FILENO);
    if (!can_join)
        fail(EXIT_REFUSED, "the group uses the jacket of an older Ccr, and cannot be joined: start it again.");
    snprintf(path, sizeof path, "/proc/self/fd/%d", descriptors[0]);
    read_record(path, &launch);
    launch.environment = environment_of(launch.environment, options, preload);
    become(&launch, request, descriptors + 1);
    execute_command(&launch, options);
}

static void admit(struct joiner *one, const struct options *options, struct group_call *group)
{
    struct join_request request = {0};
    int descriptors[1 + STREAMS];
    group->joined = streams;
    group->joined_count = JOINERS_MOST;
    bool is_asked = receive(one->channel, &request, descriptors);
    bool can_join = is_asked && call_library(options, "jacket_group_joined", group);
    pid_t pid = is_asked ? fork_as_caller(&request) : -1;
    if (pid == 0)
        start(descriptors, &request, options, group->preload, can_join);
    if (pid > 0) {
        *one = (struct joiner){.channel = one->channel, .pid = pid};
        note_streams(&streams[one - joiners], descriptors + 1);
    } else {
        tell_end(one, EXIT_SYSTEM);
    }
    for (int i = 0; i <= STREAMS; i++)
        close(descriptors[i]);
}

/* A key means the whole process group. The command lives on when its caller is killed, as the first program does. */
static void pass_on(struct joiner *one, const struct options *options, struct group_call *group)
{
    struct notice notice;
    if (recv(one->channel, &notice, sizeof notice, MSG_DONTWAIT) != sizeof notice) {
        let_go(one);
        return;
    }
    group->pid = -one->pid;
    group->value = notice.signal;
    call_library(options, "jacket_group_signalling", group); /* its end is no crash then */
    if (notice.code == SI_QUEUE)
        sigqueue(one->pid, notice.signal, (union sigval){.sival_ptr = (void *)(intptr_t)notice.value});
    else if (notice.code != SI_KERNEL || kill(-one->pid, notice.signal) != 0)
        kill(one->pid, notice.signal);
}

static void accept_caller(int listener)
{
    struct ucred caller;
    struct joiner *one = free_place();
    int channel = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (getsockopt(channel, SOL_SOCKET, SO_PEERCRED, &caller, &(socklen_t){sizeof caller}) != 0
        || caller.uid != geteuid()) {
        close(channel);
        return;
    }
    one->channel = channel;
    if (one == joiners + places)
        places++;
}

void joiners_serve(const struct pollfd *waits, const struct options *options, struct group_call *group)
{
    for (unsigned i = 0; i < places; i++)
        if (waits[1 + i].revents && joiners[i].pid)
            pass_on(&joiners[i], options, group);
        else if (waits[1 + i].revents)
            admit(&joiners[i], options, group);
    if (waits[0].revents)
        accept_caller(waits[0].fd);
}

void joiners_reaped(pid_t pid, int status)
{
    for (struct joiner *one = joiners; one < joiners + places; one++) {
        if (one->pid == pid && !one->has_ended) {
            one->has_ended = true;
            tell_end(one, status);
        }
        if (one->has_ended && kill(-one->pid, 0) != 0) { /* the number of its terminal may be given again */
            streams[one - joiners] = (struct joined_streams){0};
            *one = (struct joiner){0};
        }
    }
}
