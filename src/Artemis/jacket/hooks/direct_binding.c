/*
 * Two kinds of lookup find the C library before the jacket: dlsym with its handle (ctypes, P/Invoke), and a library
 * that is loaded with RTLD_DEEPBIND (PHP's extensions). Both begin with dlopen. So in a group with a backup, the first
 * dlopen points the C library's own symbol table at the hooks.
 */
#define _GNU_SOURCE
#include "real.h"
#include <link.h>
#include "keep.h"
#include "keeper.h"
#include "note.h"
#include "outside.h"
#include "syscalls.h"

enum { HOOKS_MAX = 384 };

struct object {
    uint64_t base;
    const Elf64_Phdr *first_segment; /* it has the symbols */
    Elf64_Sym *symbols;
    const char *names;
    const uint32_t *buckets, *chains; /* of DT_GNU_HASH; chains is indexed like symbols */
    uint32_t bucket_count;
};

struct objects {
    struct object jacket, library;
};

struct redirection {
    uint16_t symbol, hook;
};

static void read_dynamic(struct object *object, const Elf64_Dyn *entry)
{
    for (; entry->d_tag; entry++) {
        const uint32_t *address = (const uint32_t *)entry->d_un.d_ptr; /* the loader has relocated these three */
        if (entry->d_tag == DT_SYMTAB) {
            object->symbols = (Elf64_Sym *)address;
        } else if (entry->d_tag == DT_STRTAB) {
            object->names = (const char *)address;
        } else if (entry->d_tag == DT_GNU_HASH) {
            object->bucket_count = address[0];
            object->buckets = address + 4 + 2 * (size_t)address[2];
            object->chains = object->buckets + address[0] - address[1];
        }
    }
}

static int find_objects(struct dl_phdr_info *loaded, size_t size, void *result)
{
    (void)size;
    struct objects *objects = result;
    struct object object = {.base = loaded->dlpi_addr};
    for (const Elf64_Phdr *segment = loaded->dlpi_phdr; segment < loaded->dlpi_phdr + loaded->dlpi_phnum; segment++) {
        const Elf64_Dyn *dynamic = (const Elf64_Dyn *)(object.base + segment->p_vaddr);
        if (segment->p_type == PT_LOAD && !object.first_segment)
            object.first_segment = segment;
        if (segment->p_type == PT_DYNAMIC && (dynamic == _DYNAMIC || text_ends(loaded->dlpi_name, "/libc.so.6"))) {
            read_dynamic(&object, dynamic);
            *(dynamic == _DYNAMIC ? &objects->jacket : &objects->library) = object;
        }
    }
    return 0;
}

static uint32_t next_in_chain(const struct object *object, uint32_t index)
{
    return object->chains[index] & 1 ? 0 : index + 1;
}

/* A function that another preloaded library replaces is left alone: that library would call the hook again. */
static unsigned add_redirections(const struct objects *objects, uint32_t hook, struct redirection *list, unsigned count)
{
    const struct object *library = &objects->library;
    const char *name = objects->jacket.names + objects->jacket.symbols[hook].st_name;
    uint32_t hash = 5381;
    for (const char *at = name; *at; at++)
        hash = hash * 33 + (uint8_t)*at;
    for (uint32_t i = library->buckets[hash % library->bucket_count]; i; i = next_in_chain(library, i))
        if (count < HOOKS_MAX && text_equal(name, library->names + library->symbols[i].st_name) &&
            (uint64_t)dlsym(RTLD_NEXT, name) == library->base + library->symbols[i].st_value)
            list[count++] = (struct redirection){(uint16_t)i, (uint16_t)hook};
    return count;
}

static bool apply(const struct objects *objects, const struct redirection *list, unsigned count)
{
    const struct object *library = &objects->library, *jacket = &objects->jacket;
    const Elf64_Phdr *segment = library->first_segment;
    uint64_t start = library->base + segment->p_vaddr;
    int protection = PROT_READ | (segment->p_flags & PF_X ? PROT_EXEC : 0) | (segment->p_flags & PF_W ? PROT_WRITE : 0);
    if ((uint64_t)library->symbols - start >= segment->p_memsz ||
        RAW(SYS_mprotect, start, segment->p_memsz, protection | PROT_WRITE) != 0)
        return false;
    for (const struct redirection *one = list; one < list + count; one++)
        library->symbols[one->symbol].st_value = jacket->base + jacket->symbols[one->hook].st_value - library->base;
    RAW(SYS_mprotect, start, segment->p_memsz, protection);
    return count < HOOKS_MAX;
}

/* Several threads may do this at once. None may hold a lock during dlsym, which waits for a running dlopen. */
static void redirect_symbols(void)
{
    struct objects objects = {0};
    struct redirection list[HOOKS_MAX];
    unsigned count = 0;
    dl_iterate_phdr(find_objects, &objects);
    bool has_tables = objects.library.bucket_count && objects.jacket.bucket_count;
    for (uint32_t bucket = 0; has_tables && bucket < objects.jacket.bucket_count; bucket++)
        for (uint32_t hook = objects.jacket.buckets[bucket]; hook; hook = next_in_chain(&objects.jacket, hook))
            count = add_redirections(&objects, hook, list, count);
    struct change change = change_begin();
    keeper_lock();
    if (!has_tables || !apply(&objects, list, count))
        lose();
    keeper_unlock();
    change_end(&change);
}

static __attribute__((used)) void *before_dlopen(void)
{
    static volatile bool is_redirected;
    void *function = real()->dlopen;
    if (!is_redirected && jacket_is_on() && keep_is_for_backup()) {
        redirect_symbols();
        is_redirected = true;
    }
    return function;
}

/* Another namespace gets a C library of its own, without hooks. */
static __attribute__((used)) void *before_dlmopen(Lmid_t namespace, const char *path)
{
    before_dlopen();
    if (namespace != LM_ID_BASE && path && jacket_is_on()) {
        struct change change = change_begin();
        keeper_lock();
        outside_code(find_path(AT_FDCWD, path) ? KEEPER->path : path);
        keeper_unlock();
        change_end(&change);
    }
    return real()->dlmopen;
}

/* These hooks jump, because the loader takes the search path from the return address. */
#define JUMPING_HOOK(name) \
    __asm__(".pushsection .text\n .globl " #name "\n .type " #name ", @function\n" #name ":\n" \
            "push %rdi\n push %rsi\n push %rdx\n call before_" #name "\n pop %rdx\n pop %rsi\n pop %rdi\n jmp *%rax\n" \
            ".size " #name ", . - " #name "\n .popsection")

JUMPING_HOOK(dlopen);
JUMPING_HOOK(dlmopen);
