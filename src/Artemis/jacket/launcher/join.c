/*
 * jacket-run join SOCKET COMMAND ARGS: lets process 1 of the group whose server has that socket start COMMAND as this
 * process would, and stands for it until it ends.
 */
#define _GNU_SOURCE
#include "join.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

extern char **environ;

static int reach_init(const char *servers_socket)
{
    struct sockaddr_un address = join_address(servers_socket);
    struct ucred init;
    int channel = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (connect(channel, (struct sockaddr *)&address, sizeof address) != 0
        || getsockopt(channel, SOL_SOCKET, SO_PEERCRED, &init, &(socklen_t){sizeof init}) != 0)
        fail(EXIT_REFUSED, "nobody answers at %s (%s): the group has ended, or was started by an older Ccr.",
             address.sun_path, strerror(errno));
    if (init.uid != geteuid())
        fail(EXIT_REFUSED, "all processes of a group have one user, and this one's is %u: join it as that user.",
             init.uid);
    return channel;
}

static int record_of(char **command)
{
    struct launch launch = {.cwd = getcwd(NULL, 0), .environment = environ};
    if (!launch.cwd)
        fail(EXIT_SYSTEM, "the current directory has no path: %s.", strerror(errno));
    resolve_command(command, &launch);
    refuse_unsupported(launch.exe);
    note_limits(&launch);
    FILE *file = fdopen(memfd_create("launch", MFD_CLOEXEC), "w");
    if (file)
        put_record(file, &launch);
    if (!file || fflush(file) || ferror(file))
        fail(EXIT_RECORD, "the launch record cannot be written: %s.", strerror(errno));
    return fileno(file);
}

/* Before anything is opened, which would take the number of a closed stream. */
static struct join_request describe_caller(void)
{
    struct join_request request = {.version = JOIN_VERSION, .umask = umask(0), .pid = (uint32_t)getpid()};
    umask(request.umask);
    for (int fd = 0; fd < STREAMS; fd++)
        request.open_streams |= (uint32_t)(fcntl(fd, F_GETFD) >= 0) << fd;
    for (int number = 1; number <= SIGRTMAX; number++) {
        struct sigaction action;
        if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
            sigaddset(&request.ignored, number);
    }
    return request;
}

static void ask(int channel, struct join_request *request, int record)
{
    int descriptors[1 + STREAMS] = {record};
    size_t count = 1;
    for (int fd = 0; fd < STREAMS; fd++)
        if (request->open_streams & 1u << fd)
            descriptors[count++] = fd;
    union join_control control = {
        .head = {.cmsg_len = CMSG_LEN(count * sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    memcpy(CMSG_DATA(&control.head), descriptors, count * sizeof(int));
    struct msghdr message = {.msg_iov = &(struct iovec){request, sizeof *request}, .msg_iovlen = 1,
                             .msg_control = &control, .msg_controllen = CMSG_SPACE(count * sizeof(int))};
    if (sendmsg(channel, &message, MSG_NOSIGNAL) < 0)
        fail(EXIT_REFUSED, "the group has ended: %s.", strerror(errno));
}

int join_group(char **arguments)
{
    if (!arguments[0] || !arguments[1])
        fail(EXIT_USAGE, "use: jacket-run join SOCKET COMMAND ARGS");
    const struct options options = {.socket = arguments[0]};
    struct join_request request = describe_caller();
    int record = record_of(arguments + 1), channel = reach_init(arguments[0]);
    int signals = watch_signals_to_pass(&request.blocked);
    if (request.open_streams & 1)
        watch_inputs(&options, 1);
    ask(channel, &request, record);
    int status = pass_signals_on(&options, channel, signals);
    if (status < 0)
        fail(128 + SIGKILL, "%s has ended with its group.", arguments[1]);
    return status;
}
