/*
 * The relocator's start. Both it and the jacket are linked with initfirst, and the loader runs the one that it loaded
 * last. So this runs before any other constructor, and calls those of the jacket itself.
 */
#define _GNU_SOURCE
#include "relocator.h"
#include <elf.h>
#include <sys/resource.h>
#include "base/common.h"
#include "base/maps.h"
#include "base/plan.h"
#include "base/syscalls.h"
#include "base/text.h"

enum { EXIT_NOT_RESTORED = 77 };

typedef void (*constructor)(int count, char **arguments, char **environment);

void open_own_plan(char **environment, bool in_group)
{
    ARENA->in_group = in_group;
    char path[GROUP_PATH_BYTES];
    struct writer socket = write_to(ARENA->socket_path, sizeof ARENA->socket_path);
    struct writer member = write_to(ARENA->member, sizeof ARENA->member);
    write_text(&socket, value_of(environment, "JACKET_SOCKET="));
    write_text(&member, value_of(environment, "JACKET_MEMBER="));
    struct writer name = in_group_folder(path, ARENA->in_group ? PLANS_FOLDER : PLAN_FILE);
    if (ARENA->in_group)
        write_number(&name, (uint64_t)RAW(SYS_getpid), 10);
    plan_open(path);
}

static const struct region *first_of(uint32_t kind, const struct region *regions, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++)
        if (regions[i].kind & kind)
            return &regions[i];
    return 0;
}

static const struct region *first_saved(uint32_t kind)
{
    return first_of(kind, PLAN_AT(SECTION_REGIONS, struct region), PLAN_COUNT(SECTION_REGIONS, struct region));
}

static void find_constructors(struct image *jacket, const Elf64_Dyn *entry)
{
    for (; entry->d_tag != DT_NULL; entry++) {
        if (entry->d_tag == DT_INIT_ARRAY)
            jacket->constructors = entry->d_un.d_ptr;
        if (entry->d_tag == DT_INIT_ARRAYSZ)
            jacket->constructors_count = entry->d_un.d_val / sizeof(constructor);
    }
}

static struct image find_jacket(void)
{
    if (!maps_read(SCRATCH_REGIONS, 0))
        refuse("", "the memory map cannot be read");
    const struct region *now = first_of(REGION_JACKET, REGIONS_NOW, REGIONS_NOW_COUNT);
    const struct region *saved = first_saved(REGION_JACKET);
    if (!now || !saved)
        refuse("", "the jacket's library was not loaded, or the checkpoint names none");
    struct image jacket = {.start = now->start, .wanted_start = saved->start};
    const Elf64_Ehdr *head = (const Elf64_Ehdr *)jacket.start;
    const Elf64_Phdr *segments = (const Elf64_Phdr *)(jacket.start + head->e_phoff);
    for (const Elf64_Phdr *segment = segments; segment < segments + head->e_phnum; segment++) {
        uint64_t end = segment->p_vaddr + segment->p_memsz;
        if (segment->p_type == PT_LOAD)
            jacket.end = jacket.start + PAGE_END(end);
        if (segment->p_type == PT_DYNAMIC)
            find_constructors(&jacket, (const Elf64_Dyn *)(jacket.start + segment->p_vaddr));
        if (segment->p_type == PT_GNU_RELRO) {
            jacket.relro_start = segment->p_vaddr;
            jacket.relro_end = end;
        }
    }
    return jacket;
}

/* The jacket grows the stack to its saved size, and sets the program's own limit after that. */
static void allow_saved_stack(void)
{
    const struct region *stack = first_saved(REGION_STACK);
    struct rlimit limit = {0};
    RAW(SYS_prlimit64, 0, RLIMIT_STACK, 0, &limit);
    if (!stack || stack->end - stack->start <= limit.rlim_cur)
        return;
    limit.rlim_cur = stack->end - stack->start;
    if (RAW(SYS_prlimit64, 0, RLIMIT_STACK, &limit, 0) < 0)
        refuse("", "the program's stack is larger than the hard limit here (ulimit -Hs): raise the limit");
}

void map_own_arena(void)
{
    static const char no_arena[] = "jacket: restart: a hundred GiB of address space cannot be reserved. Lift the limit "
                                   "(ulimit -v unlimited), or set vm.overcommit_memory to 0 or 1.\n";
    if (arena_map() != 0) {
        RAW(SYS_write, 2, no_arena, sizeof no_arena - 1);
        RAW(SYS_exit_group, EXIT_NOT_RESTORED);
    }
}

void start_jacket(int count, char **arguments, char **environment)
{
    allow_saved_stack();
    struct image jacket = find_jacket();
    adjust_pointers(&jacket);
    move_jacket(&jacket, environment);
    plan_close();
    RAW(SYS_munmap, ARENA_BASE, ARENA_BYTES); /* the jacket maps its own */
    const constructor *constructors = (const constructor *)(jacket.wanted_start + jacket.constructors);
    for (uint64_t i = 0; i < jacket.constructors_count; i++)
        constructors[i](count, arguments, environment);
    RAW(SYS_exit_group, EXIT_NOT_RESTORED); /* a restart never returns, and the program must not start over */
}

__attribute__((constructor)) static void relocate(int count, char **arguments, char **environment)
{
    map_own_arena();
    open_own_plan(environment, remove_from_preload(arguments, environment));
    start_jacket(count, arguments, environment);
}
