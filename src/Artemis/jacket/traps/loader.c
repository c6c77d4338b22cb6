/*
 * A static program has no dynamic loader that would preload the jacket. So an empty dynamic executable, the stub, is
 * executed in its place. The jacket then does the kernel's work: it maps the program, and jumps to its entry point.
 */
#define _GNU_SOURCE
#include "loader.h"
#include <alloca.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include "arena.h"
#include "helper.h"
#include "segment.h"
#include "start.h"
#include "static_program.h"
#include "text.h"

enum { SCRIPTS_MOST = 5, LINE_BYTES = 256, RELOCATABLE_BASE = 0x400000 };

/* If the path is a script's: the words that replace the first argument, from the last to the first. */
static const char *script_words[2 * SCRIPTS_MOST + 1];
static unsigned script_word_count;

Elf64_auxv_t *auxiliary_entry(Elf64_auxv_t *vector, uint64_t type)
{
    while (vector->a_type != type && vector->a_type != AT_NULL)
        vector++;
    return vector;
}

/* "#!INTERPRETER ARGUMENT": returns the interpreter. */
static const char *add_script_words(char *line)
{
    char *end = line + strcspn(line, "\n");
    while (end[-1] == ' ' || end[-1] == '\t')
        end--;
    *end = 0;
    char *interpreter = line + 2 + strspn(line + 2, " \t");
    end = interpreter + strcspn(interpreter, " \t");
    if (*end)
        script_words[script_word_count++] = end + strspn(end, " \t");
    *end = 0;
    return script_words[script_word_count++] = interpreter;
}

static long open_executable(const char *path)
{
    static char lines[SCRIPTS_MOST][LINE_BYTES];
    for (unsigned depth = 0;; depth++) {
        long file = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
        if (depth == SCRIPTS_MOST || RAW(SYS_read, file, lines[depth], LINE_BYTES - 1) < 2 ||
            !text_starts(lines[depth], "#!"))
            return file;
        RAW(SYS_close, file);
        if (!depth)
            script_words[script_word_count++] = path;
        path = add_script_words(lines[depth]);
    }
}

/* The program lies in the first 4 GiB, which are free, and which the filter covers. */
static bool map_program(long file, Elf64_auxv_t *vector, struct prctl_mm_map *layout)
{
    Elf64_Ehdr head = {0};
    Elf64_Phdr segment = {0};
    if (!read_exactly(file, &head, sizeof head, 0) || !is_static_program(file))
        return false;
    uint64_t base = head.e_type == ET_DYN ? RELOCATABLE_BASE : 0, headers = 0;
    uint64_t size = (uint64_t)RAW(SYS_lseek, file, 0, SEEK_END);
    for (unsigned i = 0; i < head.e_phnum; i++) {
        if (!read_exactly(file, &segment, sizeof segment, head.e_phoff + i * sizeof segment) ||
            segment.p_type != PT_LOAD)
            continue;
        uint64_t start = base + segment.p_vaddr, end = start + segment.p_memsz;
        if ((start | end) >> 32 || (segment.p_filesz && segment.p_offset + segment.p_filesz > size) ||
            segment_map(base, &segment, file) < 0)
            return false;
        if (head.e_phoff - segment.p_offset < segment.p_filesz)
            headers = start + head.e_phoff - segment.p_offset;
        if (segment.p_flags & PF_X) {
            layout->start_code = start;
            layout->end_code = end;
        }
    }
    auxiliary_entry(vector, AT_PHDR)->a_un.a_val = headers;
    auxiliary_entry(vector, AT_PHNUM)->a_un.a_val = head.e_phnum;
    auxiliary_entry(vector, AT_ENTRY)->a_un.a_val = base + head.e_entry;
    auxiliary_entry(vector, AT_BASE)->a_un.a_val = 0;
    return true;
}

/* The kernel keeps the name of an executable while that is mapped. The dynamic loader still reads the stub's tables. */
static void replace_by_copy(uint64_t start, uint64_t length)
{
    long copy = RAW(SYS_mmap, 0, length, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (copy < 0)
        return;
    copy_octets((void *)copy, (const void *)start, length);
    RAW(SYS_mremap, copy, length, length, MREMAP_MAYMOVE | MREMAP_FIXED, start);
}

struct naming {
    struct prctl_mm_map layout;
    volatile long error;
};

static void set_layout(uint64_t argument)
{
    struct naming *naming = (struct naming *)argument;
    naming->error = RAW(SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, &naming->layout, sizeof naming->layout, 0);
}

/*
 * Programs find their files, and start themselves again, through /proc/self/exe. Setting it takes
 * CAP_CHECKPOINT_RESTORE in the caller's user namespace. Only the group's first exec has that, so later ones use a
 * child that shares their memory and has a namespace of its own.
 */
static bool set_executable(struct naming *naming)
{
    set_layout((uint64_t)naming);
    if (naming->error == -EPERM) {
        long child = helper_start(CLONE_VM | CLONE_VFORK | CLONE_NEWUSER, ARENA->stack + sizeof ARENA->stack,
                                  set_layout, (uint64_t)naming, 0);
        if (child > 0)
            RAW(SYS_wait4, child, 0, __WALL, 0);
    }
    return naming->error == 0;
}

const char *loader_load(const char *path, Elf64_auxv_t *vector)
{
    uint64_t stub = auxiliary_entry(vector, AT_PHDR)->a_un.a_val / PAGE_SIZE_BYTES * PAGE_SIZE_BYTES;
    struct naming naming = {.layout = start_memory_layout()};
    long file = open_executable(path);
    if (!map_program(file, vector, &naming.layout))
        return "It cannot be loaded: the file is damaged, or is linked for addresses above 4 GiB.";
    replace_by_copy(stub, naming.layout.end_data - stub);
    naming.layout.exe_fd = (uint32_t)file;
    if (!set_executable(&naming))
        return "It is static, and /proc/self/exe cannot be set for it (PR_SET_MM_MAP). That needs a kernel with "
               "CONFIG_CHECKPOINT_RESTORE, and either CAP_SYS_ADMIN or one more user namespace.";
    RAW(SYS_close, file);
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    RAW(SYS_prctl, PR_SET_NAME, name);
    auxiliary_entry(vector, AT_EXECFN)->a_un.a_val = (uint64_t)path;
    if (text_starts(path, BY_DESCRIPTOR) && !script_word_count)
        RAW(SYS_close, read_number(&name, 10));
    return 0;
}

/* Includes the final null. */
static uint64_t *append_list(uint64_t *to, char **list)
{
    do
        *to++ = (uint64_t)*list;
    while (*list++);
    return to;
}

void loader_enter(char **arguments, char **environment, Elf64_auxv_t *vector)
{
    const char *end = (const char *)(auxiliary_entry(vector, AT_NULL) + 1);
    uint64_t *stack = alloca(sizeof *stack + sizeof script_words + (end - (const char *)arguments)), *next = stack + 1;
    for (unsigned i = script_word_count; i > 0; i--)
        *next++ = (uint64_t)script_words[i - 1];
    next = append_list(next, script_word_count && *arguments ? arguments + 1 : arguments);
    stack[0] = next - stack - 2;
    copy_octets(append_list(next, environment), vector, end - (const char *)vector);
    /* The kernel starts a program with zeros in its registers, and UPX relies on that. */
    __asm__ volatile("mov %0, %%rsp\n mov %1, -8(%%rsp)\n"
                     ".irp name, rax, rbx, rcx, rdx, rsi, rdi, rbp, r8, r9, r10, r11, r12, r13, r14, r15\n"
                     "xor %%\\name, %%\\name\n .endr\n jmp *-8(%%rsp)"
                     :
                     : "c"(stack), "a"(auxiliary_entry(vector, AT_ENTRY)->a_un.a_val)
                     : "memory");
    __builtin_unreachable();
}
