/* Recognizes a Go executable. The launcher and the jacket both use this, so it needs no C library and no heap. */
#ifndef CCR_JACKET_GO_PROGRAM_H
#define CCR_JACKET_GO_PROGRAM_H

#include <elf.h>
#include <stdbool.h>
#include "base/syscalls.h"

static inline bool read_exactly(long fd, void *to, uint64_t length, uint64_t offset)
{
    return RAW(SYS_pread64, fd, to, length, offset) == (long)length;
}

/* The build ID is a note whose owner is "Go". */
static inline bool has_go_note(long fd, const Elf64_Phdr *segment)
{
    struct {
        Elf64_Nhdr head;
        uint32_t owner;
    } note = {0};
    for (uint64_t at = 0; at < segment->p_filesz && read_exactly(fd, &note, sizeof note, segment->p_offset + at);) {
        if (note.head.n_namesz == 4 && note.owner == ('G' | 'o' << 8))
            return true;
        at += sizeof note.head + (note.head.n_namesz + 3ull) / 4 * 4 + (note.head.n_descsz + 3ull) / 4 * 4;
    }
    return false;
}

/* Reproducible builds leave the build ID out. */
static inline bool has_go_section(long fd, const Elf64_Ehdr *head)
{
    static const char wanted[] = ".go.buildinfo";
    Elf64_Shdr section = {0};
    char names[1024] = "";
    if (!head->e_shoff ||
        !read_exactly(fd, &section, sizeof section, head->e_shoff + head->e_shstrndx * sizeof section))
        return false;
    uint64_t length = section.sh_size < sizeof names ? section.sh_size : sizeof names, matched = 0;
    if (!read_exactly(fd, names, length, section.sh_offset))
        return false;
    for (uint64_t i = 0; i < length && matched < sizeof wanted; i++)
        matched = names[i] == wanted[matched] ? matched + 1 : 0;
    return matched == sizeof wanted;
}

static inline bool is_go_program(long fd)
{
    struct {
        Elf64_Ehdr head;
        Elf64_Phdr segments[16]; /* linkers put them here, and one read is cheaper than many */
    } start = {0};
    if (!read_exactly(fd, &start, sizeof start, 0))
        return false;
    for (unsigned i = 0; start.head.e_phoff == sizeof start.head && i < start.head.e_phnum && i < 16; i++)
        if (start.segments[i].p_type == PT_NOTE && has_go_note(fd, &start.segments[i]))
            return true;
    return has_go_section(fd, &start.head);
}

#endif
