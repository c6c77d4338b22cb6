#define _GNU_SOURCE
#include "tcp_buffers.h"
#include <fcntl.h>
#include "arena.h"
#include "common.h"
#include "syscalls.h"
#include "text.h"

#define ROOM_BYTES (256 << 10)
#define SMALL_BYTES 4096

static long open_setting(enum tcp_buffer buffer)
{
    const char *path = buffer == SEND_BUFFER ? "/proc/sys/net/ipv4/tcp_wmem" : "/proc/sys/net/ipv4/tcp_rmem";
    return COMMON->has_own_network ? RAW(SYS_openat, AT_FDCWD, path, O_RDWR | O_CLOEXEC, 0) : -1;
}

bool buffers_can_be_set(void)
{
    long fd = open_setting(SEND_BUFFER);
    RAW(SYS_close, fd);
    return fd >= 0;
}

/* The file has three numbers. A write may leave out the last ones. */
uint64_t buffers_set(enum tcp_buffer buffer, enum buffer_limit limit, uint64_t octets)
{
    char now[64] = "", wanted[64];
    long fd = octets ? open_setting(buffer) : -1;
    if (fd < 0)
        return 0;
    RAW(SYS_read, fd, now, sizeof now - 1);
    const char *at = now;
    struct writer writer = write_to(wanted, sizeof wanted);
    for (unsigned i = 0; i < limit; i++) {
        write_number(&writer, read_number(&at, 10), 10);
        write_text(&writer, " ");
        skip_spaces(&at);
    }
    write_number(&writer, octets, 10);
    RAW(SYS_pwrite64, fd, wanted, writer.at - wanted, 0);
    RAW(SYS_close, fd);
    return read_number(&at, 10);
}

uint64_t buffer_for(uint64_t queued)
{
    return queued <= SMALL_BYTES ? 0 : queued + queued / 4 + ROOM_BYTES;
}

uint32_t socket_get(int64_t fd, int level, int name)
{
    uint32_t value = 0;
    RAW(SYS_getsockopt, fd, level, name, &value, &(uint32_t){sizeof value});
    return value;
}

long socket_set(int64_t fd, int level, int name, uint32_t value)
{
    return RAW(SYS_setsockopt, fd, level, name, &value, sizeof value);
}

uint32_t socket_count(int64_t fd, unsigned request)
{
    uint32_t octets = 0;
    RAW(SYS_ioctl, fd, request, &octets);
    return octets;
}
