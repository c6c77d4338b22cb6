#define _GNU_SOURCE
#include "passing.h"
#include <sys/socket.h>
#include "syscalls.h"
#include "text.h"

#define MARK 0x535341504a524343ull /* "CCRJPASS" */

bool pass_descriptor(long socket, long fd)
{
    uint64_t mark = MARK;
    struct {
        struct cmsghdr head;
        int32_t fd, padding;
    } rights = {{CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS}, (int32_t)fd, 0};
    struct iovec part = {&mark, sizeof mark};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = &rights,
                             .msg_controllen = sizeof rights};
    return RAW(SYS_sendmsg, socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) == sizeof mark;
}

long passed_descriptor(long socket)
{
    uint64_t mark = 0, control[64];
    struct iovec part = {&mark, sizeof mark};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};
    if (RAW(SYS_recvmsg, socket, &message, MSG_PEEK | MSG_DONTWAIT) != sizeof mark || mark != MARK)
        return -1;
    message.msg_control = control;
    message.msg_controllen = sizeof control;
    int32_t fd = -1;
    if (RAW(SYS_recvmsg, socket, &message, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0)
        return -1;
    for (uint8_t *at = message.msg_control, *end = at + message.msg_controllen; at < end;) {
        struct cmsghdr head;
        copy_octets(&head, at, sizeof head);
        if (head.cmsg_type == SCM_RIGHTS)
            copy_octets(&fd, at + sizeof head, sizeof fd);
        at += CMSG_ALIGN(head.cmsg_len);
    }
    return fd;
}
