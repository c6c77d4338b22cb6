#define _GNU_SOURCE
#include "ccr_guard.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/stat.h>
#include "common.h"
#include "outside.h"
#include "presence.h"
#include "spare.h"
#include "tcp_peers.h"

#define SAVED_MARKER "before/ccr"
#define OUTSIDE_MARKER "before/ccr-outside"
#define BACKUP_MARKER "has-backup" /* the server writes it */
#define ADVICE "Reach databases over TCP through an outbound door (--door GROUP:5432=HOST:5432), or run them in the " \
               "group."

/* Of this process. They are part of its checkpoints. */
static bool is_ccr, is_saved;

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

/* A marker would not reach the backup, which could still restore an old log. It would also stop a door's output. */
static bool needs_checkpoints(void)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, BACKUP_MARKER);
    return COMMON->has_own_network || RAW(SYS_access, path, 0) != -ENOENT;
}

static bool deny_without_door(void)
{
    return deny("jacket: this Ccr application may not connect outside its group except through a door, because a "
                "restart takes its transaction log back. " ADVICE "\n");
}

static bool invalidate_if_exposed(void)
{
    if (is_exposed() && needs_checkpoints())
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
    if (!invalidate_if_exposed())
        RAW(SYS_exit_group, 74); /* the connection exists already */
}

void ccr_guard_listening(int fd)
{
    struct sockaddr_in own = {0}; /* IPv6 has the port at the same place */
    RAW(SYS_getsockname, fd, &own, &(socklen_t){sizeof own});
    if (own.sin_family == AF_INET || own.sin_family == AF_INET6)
        COMMON->listens_on[own.sin_port] = 1;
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
    if (COMMON->has_ccr && needs_checkpoints()) /* in any process, because it may be a connection pooler */
        return deny_without_door();
    outside_connected(address, length);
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
