/* Maps parts of an ELF file without a dynamic loader. */
#ifndef CCR_JACKET_SEGMENT_H
#define CCR_JACKET_SEGMENT_H

#include <elf.h>

/* Maps a PT_LOAD segment over whatever is there. Returns 0 or -errno. */
long segment_map(uint64_t base, const Elf64_Phdr *segment, long file);

#endif
