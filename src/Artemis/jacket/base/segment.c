#define _GNU_SOURCE
#include "segment.h"
#include <sys/mman.h>
#include "syscalls.h"
#include "text.h"
#include "wire.h"

long segment_map(uint64_t base, const Elf64_Phdr *segment, long file)
{
    int protection =
        PROT_READ | (segment->p_flags & PF_W ? PROT_WRITE : 0) | (segment->p_flags & PF_X ? PROT_EXEC : 0);
    uint64_t start = base + segment->p_vaddr, before = start % PAGE_SIZE_BYTES;
    uint64_t filled = start + segment->p_filesz, after = -filled % PAGE_SIZE_BYTES, end = start + segment->p_memsz;
    long at = 0;
    if (before + segment->p_filesz)
        at = RAW(SYS_mmap, start - before, before + segment->p_filesz, protection, MAP_PRIVATE | MAP_FIXED, file,
                 segment->p_offset - before);
    if (at >= 0 && end > filled && (protection & PROT_WRITE))
        zero_octets((void *)filled, after);
    if (at >= 0 && end > filled + after)
        at = RAW(SYS_mmap, filled + after, end - filled - after, protection, MAP_PRIVATE | MAP_FIXED | MAP_ANONYMOUS,
                 -1, 0);
    return at < 0 ? at : 0;
}
