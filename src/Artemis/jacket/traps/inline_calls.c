#define _GNU_SOURCE
#include "inline_calls.h"
#include <link.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include "code_scan.h"
#include "file_access.h"
#include "generated_code.h"
#include "keeper.h"
#include "note.h"
#include "outside.h"
#include "reserved_signals.h"
#include "syscalls.h"
#include "writes.h"

static bool is_on;
static uint64_t loads, unloads, checked; /* the loader's counters, and the length of its list, at the last check */

/* /proc/self/exe is then the loader. */
static bool is_started_by_loader(void)
{
    return getauxval(AT_BASE) == 0;
}

static const char *path_of(const struct dl_phdr_info *object)
{
    if (*object->dlpi_name)
        return object->dlpi_name;
    return is_started_by_loader() && !bypasses_library ? (const char *)getauxval(AT_EXECFN) : "/proc/self/exe";
}

/* The hooks see the calls of the C library. Those of gperftools' tcmalloc list threads and map memory. */
static bool is_exempt(const char *path)
{
    static const char names[][24] = {"/libc.so.6",       "/ld-linux-x86-64.so.2", "linux-vdso.so.1",
                                     "/libpthread.so.0", "/librt.so.1",           "/ld.so"};
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (text_ends(path, names[i]))
            return true;
    return text_find(path, "/libtcmalloc") != 0;
}

static unsigned scan(const struct dl_phdr_info *object)
{
    const Elf64_Phdr *end = object->dlpi_phdr + object->dlpi_phnum;
    const int32_t *unwind_table = 0;
    unsigned effects = 0;
    for (const Elf64_Phdr *segment = object->dlpi_phdr; segment < end; segment++)
        if (segment->p_type == PT_GNU_EH_FRAME && segment->p_filesz)
            unwind_table = (const int32_t *)(object->dlpi_addr + segment->p_vaddr);
    for (const Elf64_Phdr *segment = object->dlpi_phdr; segment < end; segment++) {
        const uint8_t *code = (const uint8_t *)(object->dlpi_addr + segment->p_vaddr);
        bool is_jacket = (uint64_t)scan - (uint64_t)code < segment->p_filesz;
        if (segment->p_type == PT_LOAD && (segment->p_flags & PF_X) && !is_jacket)
            effects |= segment->p_flags & PF_R ? code_effects(code, code + segment->p_filesz, unwind_table)
                                               : ALL_EFFECTS;
    }
    return effects;
}

/* The group's processes share their results. An entry is a hash of the file's identity, and three result bits. */
static unsigned effects_of(const struct dl_phdr_info *object)
{
    const uint64_t multiplier = 0x9e3779b97f4a7c15;
    struct stat file = {0};
    if (is_exempt(object->dlpi_name))
        return 0;
    if (RAW(SYS_stat, path_of(object), &file) != 0)
        return scan(object);
    uint64_t changed_ns = (uint64_t)file.st_ctim.tv_sec * 1000000000 + (uint64_t)file.st_ctim.tv_nsec;
    uint64_t hash = ((file.st_dev * multiplier + file.st_ino) * multiplier + changed_ns) * multiplier & ~7ull;
    volatile uint64_t *place = &KEEPER->scanned[(hash >> 32) % SCANNED_MAX];
    uint64_t entry = *place;
    if ((entry & ~7ull) != hash)
        *place = entry = hash | scan(object);
    return entry & ALL_EFFECTS;
}

/* Code can be generated in these segments without a system call. */
static void check_writable_code(const struct dl_phdr_info *object)
{
    for (const Elf64_Phdr *segment = object->dlpi_phdr; segment < object->dlpi_phdr + object->dlpi_phnum; segment++)
        if ((segment->p_type == PT_LOAD || segment->p_type == PT_GNU_STACK) && !(~segment->p_flags & (PF_W | PF_X)))
            generated_code_expect(segment->p_type == PT_LOAD ? object->dlpi_addr + segment->p_vaddr : 0);
}

/* The loader holds its lock, and appends new objects to its list. */
static int check_object(struct dl_phdr_info *object, size_t size, void *count)
{
    (void)size;
    uint64_t index = (*(uint64_t *)count)++;
    if (index == 0) {
        if (object->dlpi_adds == loads)
            return 1;
        checked = object->dlpi_subs == unloads ? checked : 0;
        loads = object->dlpi_adds;
        unloads = object->dlpi_subs;
    }
    if (index < checked)
        return 0;
    checked++;
    check_writable_code(object);
    bool is_trapped = index == 0 && calls_are_trapped && filter_covers(object->dlpi_addr);
    unsigned effects = is_trapped && bypasses_library ? ALL_EFFECTS : effects_of(object);
    if (index > 0 && (effects & MAY_WRITE) && generated_code_add_library(path_of(object), object->dlpi_addr))
        return 0;
    if (bypasses_library || (effects & MAY_MAP))
        file_access_hide_mappings();
    if (bypasses_library || (effects & MAY_OVERWRITE))
        writes_bypassed_everywhere();
    if (is_trapped || !(effects & MAY_WRITE))
        return 0;
    outside_code(path_of(object));
    generated_code_stop_trapping(); /* it may block SIGSYS unseen */
    return 0;
}

static int check_executable(struct dl_phdr_info *object, size_t size, void *result)
{
    (void)size;
    *(bool *)result = !is_started_by_loader() && filter_covers(object->dlpi_addr) && (effects_of(object) & MAY_WRITE);
    return 1;
}

bool executable_has_inline_calls(void)
{
    bool result = false;
    dl_iterate_phdr(check_executable, &result);
    return result;
}

void inline_calls_check(void)
{
    if (is_on)
        dl_iterate_phdr(check_object, &(uint64_t){0});
}

void inline_calls_begin(void)
{
    is_on = true;
    inline_calls_check();
}
