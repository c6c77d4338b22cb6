#define _GNU_SOURCE
#include "symbols.h"
#include "text.h"

enum { HIDDEN_VERSION = 0x8000, END_OF_CHAIN = 1 };

static void read_dynamic(struct library *library, const Elf64_Dyn *entry)
{
    for (; entry && entry->d_tag; entry++) {
        uint64_t value = entry->d_un.d_ptr; /* the loader relocates it only in a writable section */
        const uint32_t *address = (const uint32_t *)(library_contains(library, value) ? value : library->base + value);
        if (entry->d_tag == DT_SYMTAB) {
            library->symbols = (Elf64_Sym *)address;
        } else if (entry->d_tag == DT_STRTAB) {
            library->names = (const char *)address;
        } else if (entry->d_tag == DT_VERSYM) {
            library->versions = (const uint16_t *)address;
        } else if (entry->d_tag == DT_GNU_HASH) {
            library->bucket_count = address[0];
            library->first_definition = address[1];
            library->buckets = address + 4 + 2 * (size_t)address[2];
            library->chains = library->buckets + address[0] - address[1];
        }
    }
}

struct library library_read(const struct dl_phdr_info *loaded)
{
    struct library library = {.base = loaded->dlpi_addr};
    const Elf64_Dyn *dynamic = 0;
    for (const Elf64_Phdr *segment = loaded->dlpi_phdr; segment < loaded->dlpi_phdr + loaded->dlpi_phnum; segment++) {
        uint64_t address = library.base + segment->p_vaddr;
        if (segment->p_type == PT_DYNAMIC)
            dynamic = (const Elf64_Dyn *)address;
        if (segment->p_type != PT_LOAD)
            continue;
        if (!library.first_segment) {
            library.first_segment = segment;
            library.start = address;
        }
        library.end = address + segment->p_memsz;
    }
    read_dynamic(&library, dynamic);
    return library;
}

static uint32_t next_in_chain(const struct library *library, uint32_t index)
{
    return library->chains[index] & END_OF_CHAIN ? 0 : index + 1;
}

uint32_t library_find(const struct library *library, const char *name, uint32_t previous)
{
    uint32_t hash = 5381;
    if (!library->bucket_count)
        return 0;
    for (const char *at = name; *at; at++)
        hash = hash * 33 + (uint8_t)*at;
    uint32_t i = previous ? next_in_chain(library, previous) : library->buckets[hash % library->bucket_count];
    while (i && ((library->chains[i] ^ hash) > END_OF_CHAIN || !text_equal(name, library_name_of(library, i))))
        i = next_in_chain(library, i);
    return i;
}

uint64_t library_function(const struct library *library, const char *name)
{
    for (uint32_t i = 0; (i = library_find(library, name, i));)
        if (ELF64_ST_TYPE(library->symbols[i].st_info) == STT_FUNC &&
            !(library->versions && (library->versions[i] & HIDDEN_VERSION)))
            return library->base + library->symbols[i].st_value;
    return 0;
}

uint32_t library_symbol_count(const struct library *library)
{
    uint32_t count = 0;
    for (uint32_t bucket = 0; bucket < library->bucket_count; bucket++)
        for (uint32_t i = library->buckets[bucket]; i; i = next_in_chain(library, i))
            count = i < count ? count : i + 1;
    return count;
}

bool library_may_look_up(const struct library *library)
{
    for (uint32_t i = 1; i < library->first_definition; i++)
        if (text_equal(library_name_of(library, i), "dlsym") || text_equal(library_name_of(library, i), "dlvsym"))
            return true;
    return library->first_definition <= 1; /* also for a library that exports nothing */
}
