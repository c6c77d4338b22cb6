/*
 * What a program's own headers tell about whether the jacket can hold it: it must be an x86-64 ELF program that is
 * static, or whose loader is glibc's, because the jacket comes in by LD_PRELOAD.
 */
#define _GNU_SOURCE
#include "launcher.h"
#include "../static_program.h"

#include <elf.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TABLE_OCTETS_MAX = 16 << 20 };

static void *read_part(int file, uint64_t offset, uint64_t octets)
{
    if (!octets || octets > TABLE_OCTETS_MAX)
        return NULL;
    char *part = allocate(octets + 1);
    if (pread(file, part, octets, (off_t)offset) == (ssize_t)octets)
        return part;
    free(part);
    return NULL;
}

static void refuse_by_kind(const Elf64_Ehdr *header, const char *exe)
{
    if (memcmp(header->e_ident, ELFMAG, SELFMAG))
        fail(EXIT_REFUSED, "%s is neither an ELF program nor a script with #!.", exe);
    if (header->e_ident[EI_CLASS] != ELFCLASS64 || header->e_machine != EM_X86_64)
        fail(EXIT_REFUSED, "%s is made for another architecture; the jacket holds x86-64 programs.", exe);
    if (header->e_type != ET_EXEC && header->e_type != ET_DYN)
        fail(EXIT_REFUSED, "%s is an ELF file, but not a program.", exe);
}

static void refuse_by_interpreter(int file, const Elf64_Phdr *segments, size_t count, const char *exe)
{
    for (size_t i = 0; i < count; i++) {
        if (segments[i].p_type != PT_INTERP)
            continue;
        char *interpreter = segments[i].p_filesz < PATH_MAX
            ? read_part(file, segments[i].p_offset, segments[i].p_filesz) : NULL;
        const char *name = interpreter ? strrchr(interpreter, '/') : NULL;
        if (!name || strcmp(name, "/ld-linux-x86-64.so.2"))
            fail(EXIT_REFUSED, "%s is loaded by %s, not by glibc's ld-linux-x86-64.so.2: only programs for glibc "
                 "can use the jacket.", exe, interpreter ? interpreter : "something unreadable");
        free(interpreter);
        return;
    }
    if (!is_static_program(file))
        fail(EXIT_REFUSED, "%s is a library or the loader itself: execute the program directly.", exe);
}

void refuse_by_headers(int file, const char *exe)
{
    Elf64_Ehdr header = {0};
    if (pread(file, &header, sizeof header, 0) < EI_NIDENT)
        fail(EXIT_REFUSED, "%s is too short for a program.", exe);
    refuse_by_kind(&header, exe);
    size_t count = header.e_phnum;
    Elf64_Phdr *segments = header.e_phentsize == sizeof *segments
        ? read_part(file, header.e_phoff, count * sizeof *segments) : NULL;
    if (!segments)
        fail(EXIT_REFUSED, "the program headers of %s cannot be read.", exe);
    refuse_by_interpreter(file, segments, count, exe);
    free(segments);
}
