#define _GNU_SOURCE
#include "ccr_guard.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/stat.h>
#include "common.h"
#include "outside.h"
#include "presence.h"
#include "spare.h"

#define SAVED_MARKER "before/ccr"
#define OUTSIDE_MARKER "before/ccr-outside"
#define BACKUP_MARKER "has-backup" /* the server writes it */
#define ADVICE "Reach databases over TCP through an outbound door (--door GROUP:5432=HOST:5432), or run them in the " \
               "group."

union address {
    struct sockaddr_in6 six;
    struct sockaddr_in four;
};

/* Of this process. They are part of its checkpoints. */
static bool is_ccr, is_saved, has_outside_socket;

/* Without the directory there is no checkpoint, and nothing to mark. */
static bool mark(const char *name)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, name);
    long error = RAW(SYS_mknodat, AT_FDCWD, path, S_IFREG | 0600, 0);
    if (error)
        return error == -EEXIST || error == -ENOENT;
    in_group_folder(path, "before");
    long directory = RAW_SPARE(SYS_openat, AT_FDCWD, path, O_DIRECTORY | O_CLOEXEC, 0);
    error = RAW(SYS_fsync, directory);
    RAW(SYS_close, directory);
    return !error;
}

static bool deny(const char *reason)
{
    static bool has_told;
    if (!has_told)
        RAW(SYS_write, 2, reason, text_length(reason));
    has_told = true;
    return false;
}

static bool is_exposed(void)
{
    __atomic_thread_fence(__ATOMIC_SEQ_CST); /* two threads may each have set one of them */
    return COMMON->has_ccr && COMMON->has_left_group;
}

/* A marker would not reach the backup, which could still restore an old log. */
static bool has_backup(void)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, BACKUP_MARKER);
    return RAW(SYS_access, path, 0) != -ENOENT;
}

static bool deny_without_door(void)
{
    return deny("jacket: this Ccr application may not connect outside its group except through a door, because a "
                "restart takes its transaction log back. " ADVICE "\n");
}

static bool invalidate_if_exposed(void)
{
    if (is_exposed() && has_backup())
        return deny_without_door();
    return !is_exposed() || mark(OUTSIDE_MARKER) ||
           deny("jacket: this Ccr application may not connect outside its group, because the group's checkpoints "
                "cannot be marked as invalid. Check the disk of the group's directory.\n");
}

void jacket_note_ccr(void)
{
    if (!jacket_is_on() || is_ccr)
        return;
    is_ccr = true;
    COMMON->has_ccr = 1;
    if (has_outside_socket)
        COMMON->has_left_group = 1;
    if (!invalidate_if_exposed())
        RAW(SYS_exit_group, 74); /* the connection exists already */
}

void ccr_guard_listening(int fd)
{
    union address own = {0};
    RAW(SYS_getsockname, fd, &own, &(socklen_t){sizeof own});
    if (own.four.sin_family == AF_INET || own.four.sin_family == AF_INET6)
        COMMON->listens_on[own.four.sin_port] = 1;
}

/* The kernel connects to a local address from that same address, or within 127.0.0.0/8. */
static bool is_local(const union address *own, const union address *peer)
{
    if (peer->four.sin_family == AF_INET)
        return own->four.sin_addr.s_addr == peer->four.sin_addr.s_addr || (peer->four.sin_addr.s_addr & 0xff) == 127;
    const struct in6_addr *host = &peer->six.sin6_addr;
    return IN6_ARE_ADDR_EQUAL(&own->six.sin6_addr, host) || (IN6_IS_ADDR_V4MAPPED(host) && host->s6_addr[12] == 127);
}

static bool tcp_leaves(int fd)
{
    uint8_t state = TCP_CLOSE; /* the first byte of struct tcp_info */
    union address own = {0}, peer = {0};
    socklen_t length = sizeof own;
    if (COMMON->has_own_network)
        return false;
    RAW(SYS_getsockopt, fd, IPPROTO_TCP, TCP_INFO, &state, &(socklen_t){sizeof state});
    if (state == TCP_CLOSE) /* it was refused, or is not TCP */
        return false;
    RAW(SYS_getsockname, fd, &own, &length);
    RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_PEERNAME, &peer, &length);
    return !COMMON->listens_on[peer.four.sin_port] || !is_local(&own, &peer);
}

/* A listener in another PID namespace has the ID 0. A datagram socket has no user. */
static bool unix_leaves(int fd, const struct sockaddr *address, socklen_t length)
{
    struct ucred peer = {0};
    RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
    if (peer.uid == (uid_t)-1)
        outside_sending(address, length);
    return !peer.pid && peer.uid != (uid_t)-1 && !is_system_service(address, length);
}

bool ccr_guard_allows(int fd, const struct sockaddr *address, socklen_t length)
{
    bool is_unix = address->sa_family == AF_UNIX;
    if (!(is_unix ? unix_leaves(fd, address, length) : tcp_leaves(fd)))
        return true;
    bool may_reach_database = is_ccr || !is_unix; /* another process may be a connection pooler */
    if (may_reach_database && COMMON->has_ccr && (COMMON->has_own_network || has_backup()))
        return deny_without_door();
    has_outside_socket = true;
    outside_connected(address, length);
    if (may_reach_database)
        COMMON->has_left_group = 1;
    return invalidate_if_exposed();
}

bool ccr_guard_may_be_saved(void)
{
    return !is_exposed() ||
           fail(FAILURE_UNSUPPORTED, "The program uses Ccr, and has connected outside its group without a door. A "
                                     "restart would take Ccr's transaction log back, so a transaction could commit in "
                                     "one database and roll back in another. " ADVICE);
}

void ccr_guard_saved(void)
{
    if (is_ccr && (!is_saved || COMMON->has_own_network))
        mark(SAVED_MARKER);
    is_saved = is_ccr;
}

void ccr_guard_restored(void)
{
    if (is_ccr)
        COMMON->has_ccr = 1;
}
