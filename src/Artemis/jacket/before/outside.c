#define _GNU_SOURCE
#include "outside.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/un.h>
#include "change.h"
#include "common.h"
#include "keeper.h"
#include "known.h"
#include "note.h"
#include "presence.h"
#include "spare.h"
#include "syscalls.h"

enum { NAME_BYTES = 512, RECORDS_MAX = 1024 };

static uint64_t saved_names[CREATED_WORDS];
static char code_paths[PATH_BYTES]; /* each with its NUL */
static size_t code_bytes;

struct unix_name {
    char path[sizeof(struct sockaddr_un)];
};

static struct unix_name unix_name_of(const struct sockaddr *address, socklen_t length)
{
    struct unix_name name = {""};
    if (length > sizeof(sa_family_t) && length <= sizeof(struct sockaddr_un))
        copy_octets(name.path, ((const struct sockaddr_un *)address)->sun_path, length - sizeof(sa_family_t));
    return name;
}

bool is_system_service(const struct sockaddr *address, socklen_t length)
{
    static const char places[][16] = {"/run/systemd/", "/run/dbus/", "/run/nscd/", "/run/nslcd/", "/var/lib/sss/",
                                      "/run/avahi-", "/dev/log", "/systemd/notify"};
    struct unix_name name = unix_name_of(address, length);
    for (unsigned i = 0; i < sizeof places / sizeof *places; i++)
        if (text_find(name.path, places[i]))
            return true;
    return false;
}

/* A record is a symbolic link to the name. Its modification time is the last use. */
static bool record(const char *direction, const char *name)
{
    char link[GROUP_PATH_BYTES], directory[GROUP_PATH_BYTES];
    struct writer writer = in_group_folder(link, "connections/");
    write_text(&writer, direction);
    write_number(&writer, known_name(0, name), 16);
    long error = RAW(SYS_utimensat, AT_FDCWD, link, 0, AT_SYMLINK_NOFOLLOW);
    if (error != -ENOENT || KEEPER->connections >= RECORDS_MAX)
        return error == 0;
    in_group_folder(directory, "connections");
    RAW(SYS_mkdir, directory, 0700);
    error = RAW(SYS_symlink, name, link);
    KEEPER->connections += error == 0;
    if (!error) { /* a restart after a power failure must find it too */
        long opened = RAW_SPARE(SYS_openat, AT_FDCWD, directory, O_DIRECTORY | O_CLOEXEC, 0);
        RAW(SYS_fsync, opened);
        RAW(SYS_close, opened);
    }
    return error == 0 || error == -EEXIST;
}

static void record_code(const char *path)
{
    if (!record("code-", path))
        lose();
    for (size_t at = 0; at < code_bytes; at += text_length(code_paths + at) + 1)
        if (text_equal(code_paths + at, path))
            return;
    size_t bytes = text_length(path) + 1;
    if (code_bytes + bytes <= sizeof code_paths) {
        copy_octets(code_paths + code_bytes, path, bytes);
        code_bytes += bytes;
    }
}

void outside_code(const char *path)
{
    struct change change = change_begin();
    keeper_lock();
    record_code(find_path(AT_FDCWD, path) ? KEEPER->path : path);
    keeper_unlock();
    change_end(&change);
}

void outside_program(const char *name)
{
    record("program-", name);
}

static void record_unix(const char *direction, const struct sockaddr *address, socklen_t length)
{
    char text[NAME_BYTES] = "";
    struct unix_name name = unix_name_of(address, length);
    if (!name.path[0])
        name.path[0] = '@';
    else if (name.path[0] != '/')
        RAW(SYS_getcwd, text, sizeof text - sizeof name);
    struct writer writer = {text + text_length(text), text + sizeof text - 1};
    write_text(&writer, text[0] ? "/" : "");
    write_text(&writer, name.path);
    record(direction, text);
}

static void record_internet(const char *direction, const struct sockaddr *address)
{
    char text[64];
    struct writer writer = write_to(text, sizeof text);
    const struct sockaddr_in *four = (const struct sockaddr_in *)address;
    bool is_four = address->sa_family == AF_INET;
    for (int i = 0; is_four && i < 4; i++) {
        write_text(&writer, i ? "." : "");
        write_number(&writer, ((const uint8_t *)&four->sin_addr)[i], 10);
    }
    for (int i = 0; !is_four && i < 8; i++) {
        write_text(&writer, i ? ":" : "[");
        write_number(&writer, __builtin_bswap16(((const struct sockaddr_in6 *)address)->sin6_addr.s6_addr16[i]), 16);
    }
    write_text(&writer, is_four ? ":" : "]:");
    write_number(&writer, __builtin_bswap16(four->sin_port), 10);
    record(direction, text);
}

void outside_connected(const struct sockaddr *address, socklen_t length)
{
    if (address->sa_family == AF_UNIX)
        record_unix("to-", address, length);
    else if (address->sa_family == AF_INET || address->sa_family == AF_INET6)
        record_internet("to-", address);
}

void outside_client_at(const struct sockaddr *listener)
{
    record_internet("from-", listener);
}

void outside_datagram(const struct sockaddr *address)
{
    record_internet("udp-", address);
}

void outside_accepted(int fd)
{
    struct ucred peer = {0};
    struct sockaddr_un own = {0};
    socklen_t length = sizeof own;
    RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
    if (!peer.pid && RAW(SYS_getsockname, fd, &own, &length) == 0 && own.sun_family == AF_UNIX)
        record_unix("from-", (const struct sockaddr *)&own, length);
}

/* Of the last component only, which is the same from every working directory. */
static uint64_t bit_of(const char *path)
{
    const char *name = path + text_length(path);
    while (name > path && name[-1] != '/')
        name--;
    return known_name(0, name) % (CREATED_WORDS * 64ull);
}

static bool is_created(const char *path)
{
    uint64_t bit = bit_of(path);
    return KEEPER->created[bit / 64] >> bit % 64 & 1;
}

void outside_created(const char *path)
{
    uint64_t bit = bit_of(path);
    __atomic_fetch_or(&KEEPER->created[bit / 64], 1ull << bit % 64, __ATOMIC_SEQ_CST);
}

void outside_sending(const struct sockaddr *address, socklen_t length)
{
    if (!address || length <= sizeof(sa_family_t) || address->sa_family != AF_UNIX || !jacket_is_on())
        return;
    struct unix_name name = unix_name_of(address, length);
    if (name.path[0] && !is_created(name.path) && !is_system_service(address, length))
        record_unix("to-", address, length);
}

void outside_pipe_opened(int directory, const char *path)
{
    if (text_starts(path, "/dev/std") || text_starts(path, "/dev/fd/") || text_starts(path, "/proc/"))
        return;
    keeper_lock();
    if (find_path(directory, path) && KEEPER->path[0] == '/' && !is_created(KEEPER->path))
        record("to-", KEEPER->path);
    keeper_unlock();
}

void outside_saved(void)
{
    for (unsigned i = 0; i < CREATED_WORDS; i++)
        if (saved_names[i] != KEEPER->created[i]) /* an unchanged page is not copied */
            saved_names[i] = KEEPER->created[i];
}

void outside_restored(void)
{
    for (unsigned i = 0; i < CREATED_WORDS; i++)
        __atomic_fetch_or(&KEEPER->created[i], saved_names[i], __ATOMIC_SEQ_CST);
    for (size_t at = 0; at < code_bytes; at += text_length(code_paths + at) + 1)
        record_code(code_paths + at);
}
