/* How a static program is started. The launcher and the jacket both use this. traps/loader.c explains the stub. */
#ifndef CCR_JACKET_STATIC_PROGRAM_H
#define CCR_JACKET_STATIC_PROGRAM_H

#include "go_program.h"

/* In the common directory. The stub's first environment variable names the program. */
#define STUB_FILE "stub"
#define PROGRAM_VARIABLE "JACKET_PROGRAM="

/* Makes process 1 start the supervisor (base/supervision.h). */
#define SUPERVISOR_SIGNAL SIGURG

/* The path of a program that has no name: a descriptor that the stub inherits, and closes. */
#define BY_DESCRIPTOR "/proc/self/fd/"

static inline bool has_library_name(long fd, const Elf64_Phdr *dynamic)
{
    Elf64_Dyn entry = {0};
    for (uint64_t at = dynamic->p_offset; read_exactly(fd, &entry, sizeof entry, at) && entry.d_tag; at += sizeof entry)
        if (entry.d_tag == DT_SONAME)
            return true;
    return false;
}

/* For an x86-64 ELF file. A dynamic loader has no interpreter either, but it is a library. */
static inline bool is_static_program(long fd)
{
    Elf64_Ehdr head = {0};
    Elf64_Phdr segment = {0};
    if (!read_exactly(fd, &head, sizeof head, 0) || !head.e_entry)
        return false;
    for (unsigned i = 0; i < head.e_phnum; i++)
        if (!read_exactly(fd, &segment, sizeof segment, head.e_phoff + i * sizeof segment) ||
            segment.p_type == PT_INTERP || (segment.p_type == PT_DYNAMIC && has_library_name(fd, &segment)))
            return false;
    return true;
}

#endif
