/*
 * The restorer: a static executable that a restart runs instead of the program. It maps the jacket itself, so that no
 * loader and no installed library takes part. The jacket's pointers into other libraries stay null until it has loaded
 * them from the checkpoint.
 */
#define _GNU_SOURCE
#include <elf.h>
#include <fcntl.h>
#include <sys/mman.h>
#include "base/plan.h"
#include "base/segment.h"
#include "base/start.h"
#include "base/syscalls.h"
#include "base/text.h"
#include "relocator.h"

enum { PATH_BYTES = 4096, START_BRK_WORD = 1 /* of struct process_state */ };

static char jacket_path[PATH_BYTES];

static uint64_t check_mapped(long result)
{
    if (result < 0)
        refuse(jacket_path, " cannot be mapped: the group's directory may be mounted with noexec");
    return (uint64_t)result;
}

static uint64_t dynamic_value(const Elf64_Dyn *entry, int64_t tag)
{
    while (entry->d_tag != DT_NULL && entry->d_tag != tag)
        entry++;
    return entry->d_tag == tag ? entry->d_un.d_val : 0;
}

/* The jacket has no procedure linkage table, and its relocations are not packed: see the Makefile. */
static void apply_relocations(uint64_t base, const Elf64_Dyn *dynamic)
{
    const Elf64_Sym *symbols = (const Elf64_Sym *)(base + dynamic_value(dynamic, DT_SYMTAB));
    const Elf64_Rela *first = (const Elf64_Rela *)(base + dynamic_value(dynamic, DT_RELA));
    const Elf64_Rela *end = first + dynamic_value(dynamic, DT_RELASZ) / sizeof *first;
    for (const Elf64_Rela *one = first; one < end; one++) {
        const Elf64_Sym *symbol = &symbols[ELF64_R_SYM(one->r_info)];
        if (ELF64_R_TYPE(one->r_info) == R_X86_64_RELATIVE || symbol->st_shndx != SHN_UNDEF)
            *(uint64_t *)(base + one->r_offset) = base + symbol->st_value + (uint64_t)one->r_addend;
    }
}

static void load_jacket(const char *preload)
{
    static union {
        Elf64_Ehdr head;
        uint8_t bytes[PAGE_SIZE_BYTES];
    } page;
    for (unsigned i = 0; i < PATH_BYTES - 1 && preload[i] && preload[i] != ':'; i++)
        jacket_path[i] = preload[i];
    long file = RAW(SYS_openat, AT_FDCWD, jacket_path, O_RDONLY | O_CLOEXEC, 0);
    if (RAW(SYS_read, file, &page, sizeof page) != sizeof page)
        refuse(jacket_path, " cannot be read");

    const Elf64_Phdr *first = (const Elf64_Phdr *)(page.bytes + page.head.e_phoff), *end = first + page.head.e_phnum;
    uint64_t length = 0;
    for (const Elf64_Phdr *segment = first; segment < end; segment++)
        if (segment->p_type == PT_LOAD)
            length = segment->p_vaddr + segment->p_memsz;
    uint64_t base = check_mapped(RAW(SYS_mmap, 0, length, PROT_NONE, MAP_PRIVATE, file, 0));
    for (const Elf64_Phdr *segment = first; segment < end; segment++) { /* the linker writes them in this order */
        uint64_t start = base + segment->p_vaddr;
        if (segment->p_type == PT_LOAD)
            check_mapped(segment_map(base, segment, file));
        if (segment->p_type == PT_DYNAMIC)
            apply_relocations(base, (const Elf64_Dyn *)start);
        if (segment->p_type == PT_GNU_RELRO)
            RAW(SYS_mprotect, PAGE_START(start), PAGE_START(start + segment->p_memsz) - PAGE_START(start), PROT_READ);
    }
    RAW(SYS_close, file);
}

/* The kernel has put the heap behind this executable. Some kernels let it begin no lower than the data's end. */
static void move_heap(void)
{
    struct prctl_mm_map layout = start_memory_layout();
    layout.start_brk = PLAN_AT(SECTION_PROCESS, uint64_t)[START_BRK_WORD];
    layout.brk = layout.start_data = layout.end_data = layout.start_brk;
    if (RAW(SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, &layout, sizeof layout, 0) < 0)
        refuse("", "the heap cannot be moved to its old address: the kernel needs CONFIG_CHECKPOINT_RESTORE");
}

__attribute__((used)) static void run_restorer(uint64_t *stack)
{
    char own_path[PATH_BYTES];
    char **arguments = (char **)(stack + 1), **environment = arguments + stack[0] + 1;
    long length = RAW(SYS_readlink, "/proc/self/exe", own_path, sizeof own_path - 1);
    own_path[length < 0 ? 0 : length] = 0;
    map_own_arena();
    open_own_plan(environment, text_ends(own_path, RESTORER_OF_SEVERAL));
    move_heap();
    load_jacket(value_of(environment, "LD_PRELOAD="));
    start_jacket((int)stack[0], arguments, environment);
}

__asm__(".text\n.globl _start\n_start: mov %rsp, %rdi\n call run_restorer\n hlt");
