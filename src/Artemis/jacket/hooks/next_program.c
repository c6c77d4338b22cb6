/*
 * A static or setuid program ignores the jacket, and may hand it on. A loader that is not ours (musl, 32 bits) would
 * fail over it, or complain. None of them tells which files it changes.
 */
#define _GNU_SOURCE
#include "next_program.h"
#include <elf.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "keep.h"
#include "presence.h"
#include "syscalls.h"
#include "text.h"

enum fit { WEARS_IT, IGNORES_IT, IS_FOREIGN };
enum { NAME_OCTETS = 512 };

static long open_program(const char *path)
{
    struct stat file;
    bool is_program = RAW(SYS_stat, path, &file) == 0 && S_ISREG(file.st_mode) && (file.st_mode & 0111);
    return is_program ? RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0) : -1;
}

static long search(const char *name)
{
    char path[NAME_OCTETS];
    long fd = -1;
    for (const char *at = getenv("PATH") ?: "/bin:/usr/bin"; fd < 0 && at; at = *at ? at + 1 : NULL) {
        size_t length = strcspn(at, ":");
        if (length + strlen(name) + 2 <= sizeof path) {
            strcpy(stpcpy(mempcpy(path, at, length), length ? "/" : ""), name);
            fd = open_program(path);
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
    return !*loader || changes_user(fd) ? IGNORES_IT : WEARS_IT;
}

bool next_program_is_given_jacket(const char *name, bool searches)
{
    if (!jacket_is_on())
        return false;
    long fd = searches && !strchr(name, '/') ? search(name) : open_program(name);
    enum fit fit = fit_of(fd);
    RAW(SYS_close, fd);
    if (fit != WEARS_IT)
        keep_unseen();
    return fit != IS_FOREIGN;
}
