/*
 * A static or setuid program ignores the jacket, and may hand it on. A loader that is not ours (musl, 32 bits) would
 * fail over it, or complain. Go bypasses the hooks. None of them tells which files it changes.
 * Behind a door they are denied: no response would leave while one runs, and a restart would repeat its writes.
 */
#define _GNU_SOURCE
#include "next_program.h"
#include <elf.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "allowances.h"
#include "common.h"
#include "go_program.h"
#include "keep.h"
#include "presence.h"
#include "spare.h"
#include "syscalls.h"
#include "text.h"

enum fit { WEARS_IT, IGNORES_IT, IS_FOREIGN, IS_GO };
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

static long search(const char *name)
{
    char path[NAME_OCTETS];
    long fd = -1;
    for (const char *at = getenv("PATH") ?: "/bin:/usr/bin"; fd < 0 && at; at = *at ? at + 1 : NULL) {
        size_t length = strcspn(at, ":");
        if (length + strlen(name) + 2 <= sizeof path) {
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
    if (is_go_program(fd))
        return IS_GO;
    for (unsigned i = 0; i < head.e_phnum && !*loader; i++)
        if (RAW(SYS_pread64, fd, &part, sizeof part, head.e_phoff + i * sizeof part) > 0 && part.p_type == PT_INTERP)
            RAW(SYS_pread64, fd, loader, sizeof loader - 1, part.p_offset);
    if (*loader && !text_ends(loader, "/ld-linux-x86-64.so.2"))
        return IS_FOREIGN;
    return !*loader || changes_user(fd) ? IGNORES_IT : WEARS_IT;
}

/* glibc's own static programs. Python and ldd run them to find libraries. */
static bool is_library_tool(const char *name)
{
    const char *base = strrchr(name, '/') ? strrchr(name, '/') + 1 : name;
    return text_starts(base, "ldconfig") || text_starts(base, "ld-linux");
}

static void tell_denial(const char *name, enum fit fit)
{
    char line[2 * NAME_OCTETS];
    struct writer writer = write_to(line, sizeof line);
    write_text(&writer, "jacket: ");
    write_text(&writer, *name ? name : "the program");
    write_text(&writer, " is not started. It ");
    write_text(&writer, fit == IS_GO ? GO_REASON : "is static, setuid or not built for glibc on x86-64, so a restart "
                                                   "could not undo its file changes");
    write_text(&writer, ". Run it outside the group. If it exits soon and is safe to repeat, set "
                        "CCR_ARTEMIS_ALLOW=untracked for it.\n");
    RAW(SYS_write, 2, line, writer.at - line);
}

enum next_program next_program(int directory, const char *name, char *const *environment, bool replaces_command)
{
    if (!jacket_is_on())
        return NEXT_WITHOUT_JACKET;
    bool searches = directory == IN_PATH && !strchr(name, '/');
    long fd = follow_scripts(searches ? search(name) : open_program(directory == IN_PATH ? AT_FDCWD : directory, name));
    enum fit fit = fit_of(fd);
    RAW(SYS_close, fd);
    if (fit == WEARS_IT)
        return NEXT_WITH_JACKET;
    if ((COMMON->has_own_network || (replaces_command && fit == IS_GO)) && !is_library_tool(name) &&
        !is_allowed(environment, "untracked")) {
        tell_denial(name, fit);
        return NEXT_DENIED;
    }
    keep_unseen();
    return fit == IGNORES_IT ? NEXT_WITH_JACKET : NEXT_WITHOUT_JACKET;
}
