/* A restart's pipes and sockets, with what was inside them. */
#define _GNU_SOURCE
#include "restore_channels.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include "arena.h"
#include "ccr_guard.h"
#include "descriptor_kinds.h"
#include "end_restart.h"
#include "endpoints.h"
#include "names.h"
#include "plan.h"
#include "restore_epoll.h"
#include "restore_numbers.h"
#include "syscalls.h"
#include "udp_peers.h"
#include "text.h"

#define KERNEL_LARGEFILE 0100000 /* the C library defines O_LARGEFILE as 0 */
#define LINGER_SECONDS 70 /* TIME_WAIT lasts 60 */

void refill(long fd, const struct descriptor *descriptor)
{
    const uint8_t *content = (const uint8_t *)plan_section(SECTION_CHANNELS) + descriptor->channel;
    if (descriptor->channel > plan_octets(SECTION_CHANNELS) ||
        descriptor->channel_length > plan_octets(SECTION_CHANNELS) - descriptor->channel)
        end_restart("the content of a pipe is not in the plan", (uint64_t)descriptor->fd);
    for (uint64_t done = 0; done < descriptor->channel_length;) {
        long put = RAW(SYS_write, fd, content + done, descriptor->channel_length - done);
        if (put <= 0)
            end_restart("a pipe or socket does not take back what was in it", (uint64_t)descriptor->fd);
        done += (uint64_t)put;
    }
}

static bool reads(const struct descriptor *descriptor)
{
    return (descriptor->flags & O_ACCMODE) != O_WRONLY;
}

static bool awaits_writer(const struct descriptor *descriptor)
{
    return descriptor->values[1] != 0;
}

long make_lost_pipe(const struct descriptor *descriptor)
{
    int ends[2];
    if (RAW(SYS_pipe2, ends, O_CLOEXEC | O_NONBLOCK) < 0)
        return -EMFILE;
    RAW(SYS_fcntl, ends[1], F_SETPIPE_SZ, descriptor->values[0]);
    if (reads(descriptor))
        refill(ends[1], descriptor);
    RAW(SYS_close, ends[reads(descriptor)]);
    return ends[!reads(descriptor)];
}

/* A dead socket's name may be given again. Whatever else has it by now is somebody's, and stays. */
static void make_free(const char *name, const struct descriptor *descriptor)
{
    struct stat there;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (RAW(SYS_newfstatat, AT_FDCWD, name, &there, AT_SYMLINK_NOFOLLOW) < 0)
        return;
    if (!S_ISSOCK(there.st_mode))
        end_restart_file(name, " is the name of the program's socket, and another file has it now: move it away", 0);
    struct writer writer = write_to(address.sun_path, sizeof address.sun_path);
    write_text(&writer, name);
    long probe = RAW(SYS_socket, AF_UNIX, descriptor->socket_type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    long answer = RAW(SYS_connect, probe, &address, sizeof address);
    RAW(SYS_close, probe);
    if (answer != -ECONNREFUSED)
        end_restart_file(name, " is the name of the program's socket, and somebody else listens there now", 0);
    RAW(SYS_unlink, name);
}

static void bind_to_name(long fd, const struct descriptor *descriptor)
{
    const char *name = ((const struct sockaddr_un *)descriptor->address)->sun_path;
    long here = RAW(SYS_openat, AT_FDCWD, ".", O_PATH | O_CLOEXEC, 0);
    if (descriptor->folder && RAW(SYS_chdir, plan_string(descriptor->folder)) < 0)
        end_restart_file(plan_string(descriptor->folder), ", where the program has bound a socket, is not there", 0);
    make_free(name, descriptor);
    long bound = RAW(SYS_bind, fd, descriptor->address, descriptor->address_length);
    if (bound < 0)
        end_restart_file(name, " cannot be given to the program's socket again", bound);
    RAW(SYS_fchmodat, AT_FDCWD, name, descriptor->name_mode);
    if (descriptor->name_now) {
        make_free(plan_string(descriptor->name_now), descriptor);
        RAW(SYS_rename, name, plan_string(descriptor->name_now));
    }
    if (descriptor->folder)
        bound_from_here((int)fd);
    RAW(SYS_fchdir, here);
    RAW(SYS_close, here);
}

/* Without SO_REUSEADDR the connections of the killed program hold its port for a while. */
static long bind_when_free(long fd, const struct descriptor *descriptor)
{
    bool lingers = descriptor->protocol == IPPROTO_TCP;
    for (int waited = 0;; waited++) {
        long bound = RAW(SYS_bind, fd, descriptor->address, descriptor->address_length);
        if (bound != -EADDRINUSE || !lingers || waited == LINGER_SECONDS)
            return bound;
        lingers = port_lingers(endpoint_of(descriptor->address).port);
        RAW(SYS_nanosleep, &(struct kernel_timespec){.seconds = lingers}, 0);
    }
}

static bool is_ip(const struct descriptor *descriptor)
{
    return descriptor->domain == AF_INET || descriptor->domain == AF_INET6;
}

static void bind_to_address(long fd, const struct descriptor *descriptor)
{
    uint32_t yes = 1;
    RAW(SYS_setsockopt, fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (descriptor->reuse_port || (descriptor->notes & NOTE_REUSEPORT))
        RAW(SYS_setsockopt, fd, SOL_SOCKET, SO_REUSEPORT, &yes, sizeof yes);
    socket_options_before_bind(fd, descriptor);
    if (descriptor->notes & NOTE_FREEBIND)
        RAW(SYS_setsockopt, fd, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes);
    if (is_ip(descriptor) && !endpoint_of(descriptor->address).port)
        RAW(SYS_setsockopt, fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &yes, sizeof yes);
    long bound = bind_when_free(fd, descriptor);
    if (bound < 0 && !descriptor->peer_length) /* who only sends to one peer may do so from anywhere */
        end_restart(bound == -EADDRINUSE ? "the program's address is taken by another"
                                         : "this machine does not have the program's address", (uint64_t)-bound);
}

void bind_again(long fd, const struct descriptor *descriptor)
{
    const struct sockaddr_in *internet = (const struct sockaddr_in *)descriptor->address;
    bool has_name = descriptor->domain == AF_UNIX && descriptor->address_length > sizeof(sa_family_t);
    if (has_name && ((const struct sockaddr_un *)internet)->sun_path[0])
        bind_to_name(fd, descriptor);
    else if (has_name || descriptor->domain == AF_NETLINK ||
             (is_ip(descriptor) && (internet->sin_port || !is_any_host(endpoint_of(internet)))))
        bind_to_address(fd, descriptor);
}

long make_socket(const struct descriptor *descriptor)
{
    long fd = RAW(SYS_socket, descriptor->domain, descriptor->socket_type, descriptor->protocol);
    if (fd < 0)
        return fd;
    spend_entries_of(descriptor, fd); /* an idle listener is not ready */
    if (descriptor->domain == AF_INET6)
        RAW(SYS_setsockopt, fd, IPPROTO_IPV6, IPV6_V6ONLY, &descriptor->only_v6, sizeof descriptor->only_v6);
    bind_again(fd, descriptor);
    if (descriptor->type == DESCRIPTOR_LISTENER) {
        long error = RAW(SYS_listen, fd, 4096); /* the kernel cuts it to what it allows */
        if (error < 0)
            end_restart("the program's socket cannot listen on its address again", (uint64_t)-error);
        ccr_guard_listening((int)fd);
    }
    if (descriptor->peer_length && descriptor->domain != AF_UNIX) /* those get their messages first */
        RAW(SYS_connect, fd, descriptor->peer_address, descriptor->peer_length);
    udp_bound((int)fd);
    return fd;
}

/* An end that pipe() made is used as it is. Any other was opened by name, which sets O_LARGEFILE. */
static long open_again(long end, uint32_t flags)
{
    char path[64];
    if (!(flags & KERNEL_LARGEFILE))
        return RAW(SYS_fcntl, end, F_DUPFD_CLOEXEC, 0);
    numbered_path(path, sizeof path, "/proc/self/fd/", (uint64_t)end, "");
    return RAW(SYS_openat, AT_FDCWD, path, (flags & O_ACCMODE) | O_NONBLOCK | O_CLOEXEC, 0);
}

/* An empty pipe is ready for writing. For reading it has to hold a byte for a moment. */
static void spend_at_pipe(const struct descriptor *one, long in, long out)
{
    char byte = 0;
    int waiting = 0;
    if (!has_spent_entry(one))
        return;
    RAW(SYS_ioctl, in, FIONREAD, &waiting);
    bool is_lent = reads(one) && !waiting && RAW(SYS_write, out, &byte, 1) == 1;
    spend_entries_of(one, one->fd);
    if (is_lent)
        RAW(SYS_read, in, &byte, 1);
}

static void make_ends(const struct descriptor *first, const struct descriptor *end)
{
    const char *path = plan_string(first->path);
    int ends[2] = {-1, -1};
    long in, out;
    if (path[0] == '/') {
        in = put_aside(RAW(SYS_openat, AT_FDCWD, path, O_RDWR | O_NONBLOCK | O_CLOEXEC, 0));
        out = in;
    } else {
        in = RAW(SYS_pipe2, ends, O_CLOEXEC | O_NONBLOCK);
        out = in < 0 ? in : put_aside(ends[1]);
        in = in < 0 ? in : put_aside(ends[0]);
    }
    if (in < 0 || out < 0)
        end_restart_file(path, " cannot be recreated", in < 0 ? in : out);
    RAW(SYS_fcntl, out, F_SETPIPE_SZ, first->values[0]);
    const struct descriptor *filled = 0;
    for (const struct descriptor *one = first; one < end; one++) {
        filled = !filled && one->channel_length ? one : filled;
        if (one->same_as >= 0 || awaits_writer(one))
            continue;
        place_descriptor(open_again(reads(one) ? in : out, one->flags), one);
        RAW(SYS_fcntl, one->fd, F_SETFL, O_NONBLOCK); /* it may share its flags with in or out */
        spend_at_pipe(one, in, out);
    }
    if (filled)
        refill(out, filled);
    for (const struct descriptor *one = first; one < end; one++)
        if (one->same_as < 0 && !awaits_writer(one))
            place_descriptor(one->fd, one); /* for its flags */
    RAW(SYS_close, in);
    if (out != in)
        RAW(SYS_close, out);
}

/* A FIFO's reader gets a hang-up if any writer has been there since it was opened. So those that await one are last. */
uint64_t restore_pipe(uint64_t index)
{
    const struct descriptor *all = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor), *first = &all[index], *end = first;
    const char *path = plan_string(first->path);
    bool all_await = true;
    for (; end < all + PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor) && end->inode == first->inode &&
           end->device == first->device; end++)
        all_await &= awaits_writer(end);
    if (path[0] == '/')
        RAW(SYS_mknodat, AT_FDCWD, path, first->mode, 0); /* another machine has none yet */
    if (!all_await)
        make_ends(first, end);
    for (const struct descriptor *one = first; one < end; one++)
        if (one->same_as < 0 && awaits_writer(one)) {
            place_descriptor(RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0), one);
            RAW(SYS_fcntl, one->fd, F_SETPIPE_SZ, one->values[0]);
        }
    return (uint64_t)(end - all);
}

void restore_pair(const struct descriptor *descriptor)
{
    int ends[2];
    const struct descriptor *peer = descriptor_of(descriptor->peer);
    if (descriptor->fd > peer->fd)
        return; /* made together with the other end */
    if (RAW(SYS_socketpair, descriptor->domain, descriptor->socket_type | SOCK_CLOEXEC, descriptor->protocol, ends) < 0)
        end_restart("a pair of sockets cannot be made", (uint64_t)descriptor->fd);
    long here = put_aside(ends[0]), there = put_aside(ends[1]);
    if (descriptor->socket_type == SOCK_DGRAM) {
        bind_again(here, descriptor);
        bind_again(there, peer);
    }
    place_descriptor(here, descriptor);
    place_descriptor(there, peer);
}
