/*
 * Go and static programs get the jacket, and their system calls are trapped (traps/traps.h).
 * A setuid program ignores the jacket, and may hand it on. A loader that is not ours (musl, 32 bits) would fail over
 * it, or complain. Neither tells which files it changes.
 * Behind a door they are denied: no response would leave while one runs, and a restart would repeat its writes.
 */
#define _GNU_SOURCE
#include "next_program.h"
#include <elf.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include "allowances.h"
#include "common.h"
#include "keep.h"
#include "loader_command.h"
#include "outside.h"
#include "preload.h"
#include "presence.h"
#include "reserved_signals.h"
#include "spare.h"
#include "static_program.h"
#include "supervision.h"
#include "syscalls.h"
#include "text.h"

enum fit { WEARS_IT, IGNORES_IT, IS_FOREIGN, IS_GO, IS_STATIC };
enum { NAME_OCTETS = 512, SCRIPTS_MOST = 5 };

static long open_program(int directory, const char *path)
{
    char own[48];
    struct stat file;
    if (!*path) {
        numbered_path(own, sizeof own, "/proc/self/fd/", (uint64_t)directory, "");
        path = own;
    }
    bool is_program =
        RAW(SYS_newfstatat, directory, path, &file, 0) == 0 && S_ISREG(file.st_mode) && (file.st_mode & 0111);
    return is_program ? RAW_SPARE(SYS_openat, directory, path, O_RDONLY | O_CLOEXEC, 0) : -1;
}

/* Replaces a script by its interpreter. */
static long follow_scripts(long fd)
{
    for (int depth = 0; depth < SCRIPTS_MOST; depth++) {
        char line[256] = "";
        if (RAW(SYS_pread64, fd, line, sizeof line - 1, 0) < 2 || !text_starts(line, "#!"))
            break;
        char *interpreter = line + 2 + strspn(line + 2, " \t");
        interpreter[strcspn(interpreter, " \t\n")] = 0;
        RAW(SYS_close, fd);
        fd = open_program(AT_FDCWD, interpreter);
    }
    return fd;
}

static long search(const char *name, char *path)
{
    long fd = -1;
    for (const char *at = getenv("PATH") ?: "/bin:/usr/bin"; fd < 0 && at; at = *at ? at + 1 : NULL) {
        size_t length = strcspn(at, ":");
        if (length + strlen(name) + 2 <= NAME_OCTETS) {
            strcpy(stpcpy(mempcpy(path, at, length), length ? "/" : ""), name);
            fd = open_program(AT_FDCWD, path);
        }
        at += length;
    }
    return fd;
}

static bool changes_user(long fd)
{
    struct stat file;
    return RAW(SYS_fstat, fd, &file) == 0 && (((file.st_mode & S_ISUID) && file.st_uid != getuid()) ||
                                              ((file.st_mode & S_ISGID) && file.st_gid != getgid()));
}

static enum fit fit_of(long fd)
{
    Elf64_Ehdr head;
    Elf64_Phdr part;
    char loader[NAME_OCTETS] = "";
    if (RAW(SYS_pread64, fd, &head, sizeof head, 0) != sizeof head || !same_octets(head.e_ident, ELFMAG, SELFMAG))
        return WEARS_IT;
    if (head.e_ident[EI_CLASS] != ELFCLASS64 || head.e_machine != EM_X86_64)
        return IS_FOREIGN;
    for (unsigned i = 0; i < head.e_phnum && !*loader; i++)
        if (RAW(SYS_pread64, fd, &part, sizeof part, head.e_phoff + i * sizeof part) > 0 && part.p_type == PT_INTERP)
            RAW(SYS_pread64, fd, loader, sizeof loader - 1, part.p_offset);
    if (*loader && !text_ends(loader, "/ld-linux-x86-64.so.2"))
        return IS_FOREIGN;
    if (changes_user(fd))
        return IGNORES_IT;
    if (*loader && !is_go_program(fd))
        return WEARS_IT;
    if (RAW(SYS_fgetxattr, fd, "security.capability", 0, 0) > 0 && getuid() != 0)
        return IGNORES_IT;
    return *loader ? IS_GO : is_static_program(fd) ? IS_STATIC : IGNORES_IT;
}

/* glibc's own static programs. Python and ldd run them to find libraries. */
static bool is_library_tool(const char *name)
{
    return text_starts(basename(name), "ldconfig") || text_starts(basename(name), "ld-linux");
}

/* The loader preloads the jacket, except into a static program. Returns the name of such a program, or null. */
static const char *static_argument(char *const *arguments, char *const *environment, int directory)
{
    const char *name = loader_program(arguments, environment);
    if (!name || !strchr(name, '/')) /* the loader searches the library path for that */
        return name;
    long fd = RAW_SPARE(SYS_openat, directory, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0);
    bool is_static = is_static_program(fd);
    RAW(SYS_close, fd);
    return is_static ? name : NULL;
}

static bool leaves_room_for_arena(int resource)
{
    struct rlimit limit = {0};
    return RAW(SYS_prlimit64, 0, resource, 0, &limit) != 0 || limit.rlim_cur > ARENA_BYTES + ARENA_TABLE_BYTES;
}

/* The loader ignores the jacket if the real and effective ids differ. */
static bool can_start_jacket(void)
{
    char state[GROUP_PATH_BYTES];
    in_group_folder(state, COMMON_FOLDER "state");
    return getuid() == geteuid() && getgid() == getegid() && RAW(SYS_access, state, W_OK) == 0 &&
           leaves_room_for_arena(RLIMIT_AS) && leaves_room_for_arena(RLIMIT_DATA);
}

/* An inherited filter would kill a Go or static program without the jacket, also one that is started later. */
static bool bypass_filter(struct next_program *next)
{
    if (!calls_are_trapped || tracer_is_attached())
        return true;
    next->has_attached = tracer_attach(TRACE_THREAD);
    return next->has_attached;
}

static void tell_denial(const char *name, enum fit fit)
{
    char line[2 * NAME_OCTETS];
    struct writer writer = write_to(line, sizeof line);
    write_text(&writer, "jacket: ");
    write_text(&writer, *name ? name : "the program");
    write_text(&writer, " is not started. It ");
    write_text(&writer, fit >= IS_GO ? "is static or written in Go, and cannot load the jacket (the user, the root "
                                       "directory or a memory limit has changed, or an older Ccr has restarted the "
                                       "group)"
                                     : "is setuid, has file capabilities, or is not built for glibc on x86-64");
    write_text(&writer, ", so a restart could not undo its file changes");
    write_text(&writer, ". Run it outside the group. If it exits soon and is safe to repeat, set "
                        "CCR_ARTEMIS_ALLOW=untracked for it.\n");
    RAW(SYS_write, 2, line, writer.at - line);
}

/* The stub opens the program after the exec. Descriptors and /proc/self/exe mean something else by then. */
static void name_for_stub(struct next_program *next, int directory, const char *name, char *path)
{
    char link[48];
    if ((directory == AT_FDCWD || *name == '/') && !text_starts(name, "/proc/") && !text_starts(name, "/dev/fd/") &&
        strlen(name) < NAME_OCTETS) {
        memmove(path, name, strlen(name) + 1);
        return;
    }
    long fd = open_program(directory, name);
    numbered_path(link, sizeof link, BY_DESCRIPTOR, (uint64_t)fd, "");
    long length = RAW(SYS_readlink, link, path, NAME_OCTETS - 1);
    path[length > 0 ? length : 0] = 0;
    if (length == NAME_OCTETS - 1 || RAW(SYS_access, path, X_OK) != 0) {
        next->descriptor = RAW_SPARE(SYS_fcntl, fd, F_DUPFD, JACKET_FD_FIRST);
        numbered_path(path, NAME_OCTETS, BY_DESCRIPTOR, (uint64_t)next->descriptor, "");
    }
    RAW(SYS_close, fd);
}

bool next_program(struct next_program *next, int directory, const char *name, char *const *arguments,
                  char *const *environment, bool replaces_command)
{
    next->room = jacket_environment_octets(environment);
    next->descriptor = -1;
    next->has_attached = false;
    *next->stub = 0;
    if (!jacket_is_on())
        return true;
    char stub[GROUP_PATH_BYTES], *path = stpcpy(next->variable, PROGRAM_VARIABLE);
    bool searches = directory == IN_PATH && !strchr(name, '/');
    directory = directory == IN_PATH ? AT_FDCWD : directory;
    long fd = follow_scripts(searches ? search(name, path) : open_program(directory, name));
    enum fit fit = fit_of(fd);
    bool is_go = fit != WEARS_IT && is_go_program(fd);
    RAW(SYS_close, fd);
    bool has_jacket = next->room && can_start_jacket();
    if (replaces_command)
        COMMON->command_has_executed = 1;
    if (fit == WEARS_IT) {
        if (!has_jacket)
            keep_unseen();
        if (!has_jacket || fd == -EACCES) /* a file that cannot be read may be static */
            bypass_filter(next);
        return true;
    }
    bool is_exempt = is_library_tool(name) || is_allowed(environment, "untracked");
    bool needs_tracking = !is_exempt && (COMMON->has_own_network || (replaces_command && is_go && !calls_are_trapped));
    in_group_folder(stub, COMMON_FOLDER STUB_FILE);
    /* A helper gets the filter only where its descendants could bypass it. */
    if (fit >= IS_GO && has_jacket && RAW(SYS_access, stub, X_OK) == 0 &&
        (needs_tracking || calls_are_trapped || (!is_exempt && tracer_is_possible()))) {
        if (fit == IS_GO)
            return true;
        name_for_stub(next, directory, searches ? path : name, path);
        if (RAW(SYS_access, path, X_OK) == 0) { /* else the exec reports the error */
            strcpy(next->stub, stub);
            next->room += sizeof(char *);
        }
        return true;
    }
    if (needs_tracking || (!bypass_filter(next) && fit >= IS_GO)) {
        tell_denial(name, fit);
        return false;
    }
    /* The cache of ldconfig belongs to each machine's installation. */
    const char *untracked = text_starts(basename(name), "ldconfig") ? NULL : name;
    if (untracked && is_library_tool(name) && has_jacket && fit == IGNORES_IT)
        untracked = static_argument(arguments, environment, directory);
    if (untracked) {
        keep_unseen();
        outside_program(untracked);
    }
    if (is_go || fit == IS_FOREIGN)
        next->room = 0;
    return true;
}

void next_shell(struct next_program *next)
{
    next->descriptor = -1;
    next->has_attached = false;
    if (jacket_is_on() && !can_start_jacket()) {
        keep_unseen();
        bypass_filter(next);
    }
}

char *const *next_environment(struct next_program *next, void *room, char *const *programs, bool is_first)
{
    char **environment = room;
    if (!next->room)
        return programs;
    environment[0] = next->variable;
    jacket_environment_in(*next->stub ? environment + 1 : environment, programs, is_first);
    return environment;
}

void next_program_end(const struct next_program *next)
{
    if (next->has_attached)
        tracer_detach();
    if (next->descriptor >= 0)
        RAW(SYS_close, next->descriptor);
}
