/*
 * UNIX sockets. The kernel's socket diagnosis tells the inode of the other end: if that is a descriptor of this program
 * too, both come back connected to each other, with what was on its way between them. It tells as well which file is a
 * bound socket's name: that one alone may a restart remove.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include "arena.h"
#include "common.h"
#include "descriptor_kinds.h"
#include "holdings.h"
#include "names.h"
#include "syscalls.h"
#include "text.h"
#include "unaccepted.h"

#define TOLD_BITS 0xffffffffull /* of a file's inode */
#define ANSWER_BYTES (1u << 20)

struct question {
    struct nlmsghdr head;
    struct unix_diag_req request;
};

/* What the kernel tells; 0: nothing. */
struct facts {
    uint32_t peer;
    uint32_t name_inode;
    uint8_t shut; /* 1: for reading, 2: for writing */
};

static void take(struct facts *facts, const struct rtattr *attribute)
{
    if (attribute->rta_type == UNIX_DIAG_PEER)
        facts->peer = *(const uint32_t *)RTA_DATA(attribute);
    if (attribute->rta_type == UNIX_DIAG_VFS)
        facts->name_inode = ((const struct unix_diag_vfs *)RTA_DATA(attribute))->udiag_vfs_ino;
    if (attribute->rta_type == UNIX_DIAG_SHUTDOWN)
        facts->shut = *(const uint8_t *)RTA_DATA(attribute);
}

/* Sends the question; what comes back goes to SCRATCH_CHANNEL, its length is answered. */
static long ask_through(long netlink, uint32_t inode, uint32_t show)
{
    struct question question = {
        .head = {.nlmsg_len = sizeof question, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        .request = {.sdiag_family = AF_UNIX, .udiag_states = ~0u, .udiag_ino = inode, .udiag_show = show,
                    .udiag_cookie = {~0u, ~0u}}};
    if (RAW(SYS_sendto, netlink, &question, sizeof question, 0, 0, 0) < 0)
        return 0;
    long length = RAW(SYS_recvfrom, netlink, table(SCRATCH_CHANNEL)->data, ANSWER_BYTES, 0, 0, 0);
    const struct nlmsghdr *head = (const struct nlmsghdr *)table(SCRATCH_CHANNEL)->data;
    bool answers = length >= (long)(sizeof *head + sizeof(struct unix_diag_msg)) &&
                   head->nlmsg_type == SOCK_DIAG_BY_FAMILY;
    return answers ? length : 0;
}

static long ask(uint64_t inode, uint32_t show)
{
    long netlink = RAW(SYS_socket, AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (netlink < 0)
        return 0;
    struct kernel_timespec patience = {1, 0};
    RAW(SYS_setsockopt, netlink, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    long length = ask_through(netlink, (uint32_t)inode, show);
    RAW(SYS_close, netlink);
    return length;
}

/* The next attribute of the answer, or 0; *at begins as 0. */
static const struct rtattr *next_attribute(long length, long *at)
{
    if (!*at)
        *at = NLMSG_LENGTH(sizeof(struct unix_diag_msg));
    const struct rtattr *attribute = (const struct rtattr *)(table(SCRATCH_CHANNEL)->data + *at);
    if (*at + (long)sizeof *attribute > length || attribute->rta_len < sizeof *attribute)
        return 0;
    *at += RTA_ALIGN(attribute->rta_len);
    return attribute;
}

static struct facts find_facts(uint64_t inode)
{
    struct facts facts = {0};
    const struct rtattr *attribute;
    long length = ask(inode, UDIAG_SHOW_PEER | UDIAG_SHOW_VFS);
    for (long at = 0; length && (attribute = next_attribute(length, &at)) != 0;)
        take(&facts, attribute);
    return facts;
}

/* The whole name under which it was bound, whatever the program's folder is now. */
static void whole_name(struct descriptor *descriptor, char *path, uint64_t room)
{
    const char *name = ((const struct sockaddr_un *)descriptor->address)->sun_path;
    struct writer writer = write_to(path, room);
    if (name[0] != '/') {
        const char *noted = bound_from(descriptor->inode);
        char here[4096] = "";
        if (!noted)
            RAW(SYS_getcwd, here, sizeof here);
        descriptor->folder = string_add(noted ? noted : here);
        write_text(&writer, string_at(descriptor->folder));
        write_text(&writer, "/");
    }
    write_text(&writer, name);
}

/* A name in the file system must still be the socket's, or another one of the same folder. */
static bool name_save(struct descriptor *descriptor, uint32_t inode)
{
    char path[4400];
    struct stat file;
    if (descriptor->address_length <= sizeof(sa_family_t) ||
        !((const struct sockaddr_un *)descriptor->address)->sun_path[0])
        return true;
    whole_name(descriptor, path, sizeof path);
    bool is_there = RAW(SYS_newfstatat, AT_FDCWD, path, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISSOCK(file.st_mode) &&
                    (!inode || (file.st_ino & TOLD_BITS) == inode);
    if (!is_there && inode && find_other_name(path, inode, TOLD_BITS)) {
        descriptor->name_now = string_add(path);
        is_there = RAW(SYS_newfstatat, AT_FDCWD, path, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISSOCK(file.st_mode);
    }
    descriptor->name_mode = is_there ? file.st_mode & 07777 : 0;
    return is_there || fail_with(FAILURE_UNSUPPORTED, "The program has a socket that was bound as ", path,
                                 " and has lost that name: without it nobody could bind it again. Close it.");
}

bool unix_socket_save(struct descriptor *descriptor, bool connected)
{
    struct facts facts = find_facts(descriptor->inode);
    bool named = descriptor->type == DESCRIPTOR_LISTENER || !connected || descriptor->socket_type == SOCK_DGRAM;
    descriptor->shut = facts.shut;
    if (named && !name_save(descriptor, facts.name_inode))
        return false;
    if (descriptor->type == DESCRIPTOR_LISTENER)
        return true;
    descriptor->type = connected ? DESCRIPTOR_LOST_SOCKET : DESCRIPTOR_SOCKET; /* until the other end is found here */
    descriptor->values[0] = connected ? facts.peer : 0;
    return (!connected && descriptor->socket_type != SOCK_DGRAM) || messages_save(descriptor);
}

/* All descriptors are sorted by device and inode. */
static struct descriptor *find_inode(uint64_t device, uint64_t inode)
{
    struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    uint64_t low = 0, high = TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor), count = high;
    while (low < high) {
        uint64_t middle = (low + high) / 2;
        bool less = all[middle].device < device || (all[middle].device == device && all[middle].inode < inode);
        if (less)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count && all[low].device == device && all[low].inode == inode ? &all[low] : 0;
}

/* 0: it has closed since. */
static bool is_programs(const struct descriptor *listener, uint32_t inode)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++)
        if (all[i].device == listener->device && all[i].inode == inode)
            return true;
    return !inode;
}

/* Others who wait lose their connections at a restart; the program itself would wait for ever. */
bool unix_listener_save(struct descriptor *listener)
{
    const struct rtattr *attribute;
    struct unix_diag_rqlen queue = {0};
    bool has_own = false;
    long length = ask(listener->inode, UDIAG_SHOW_ICONS | UDIAG_SHOW_RQLEN);
    for (long at = 0; length && (attribute = next_attribute(length, &at)) != 0;) {
        const uint32_t *waiting = RTA_DATA(attribute);
        uint64_t count = attribute->rta_type == UNIX_DIAG_ICONS ? RTA_PAYLOAD(attribute) / sizeof *waiting : 0;
        for (uint64_t i = 0; i < count && !has_own; i++)
            has_own = is_programs(listener, waiting[i]);
        if (attribute->rta_type == UNIX_DIAG_RQLEN)
            copy_octets(&queue, RTA_DATA(attribute), sizeof queue);
    }
    listener->values[2] = COMMON->accepts_by_hook[listener->inode % SOCKETS_KNOWN];
    return !has_own || unaccepted_save(listener, queue.udiag_rqueue, queue.udiag_wqueue);
}

/* Datagrams may go one way only: to a socket with a name, which is not connected back. */
static bool is_pair(const struct descriptor *one, const struct descriptor *other)
{
    return other && other->inode != one->inode &&
           (one->socket_type != SOCK_DGRAM || other->values[0] == (uint32_t)one->inode);
}

bool pairs_resolve(void)
{
    struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++) {
        if (all[i].type != DESCRIPTOR_LOST_SOCKET || all[i].domain != AF_UNIX || !all[i].values[0] ||
            all[i].same_as >= 0)
            continue;
        struct descriptor *peer = find_inode(all[i].device, all[i].values[0]);
        if (is_pair(&all[i], peer)) {
            all[i].type = DESCRIPTOR_PAIR;
            all[i].peer = (int32_t)peer->fd;
            peer->type = DESCRIPTOR_PAIR; /* it may have been looked at before it was accepted */
            peer->peer = (int32_t)all[i].fd;
        } else if (all[i].socket_type == SOCK_DGRAM && all[i].peer_length > sizeof(sa_family_t)) {
            all[i].type = DESCRIPTOR_SOCKET;
        }
    }
    return true;
}
