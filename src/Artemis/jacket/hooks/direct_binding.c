#define _GNU_SOURCE
#include "direct_binding.h"
#include "real.h"
#include <sys/auxv.h>
#include "interposers.h"
#include "change.h"
#include "keeper.h"
#include "note.h"
#include "syscalls.h"

struct libraries {
    struct library jacket, libc;
    bool may_look_up; /* any other one */
};

static int find_libraries(struct dl_phdr_info *loaded, size_t size, void *result)
{
    (void)size;
    struct libraries *found = result;
    if (!text_find(loaded->dlpi_name, "/") || loaded->dlpi_addr == getauxval(AT_BASE))
        return 0; /* the executable, the vDSO or the loader */
    struct library library = library_read(loaded);
    if (library_contains(&library, (uint64_t)find_libraries))
        found->jacket = library;
    else if (text_ends(loaded->dlpi_name, "/libc.so.6"))
        found->libc = library;
    else
        found->may_look_up = found->may_look_up || library_may_look_up(&library);
    return 0;
}

/* An older version of the function is left alone, unless it is the same code. */
static bool redirect(const struct library *libc, const char *name, uint64_t hook)
{
    uint64_t original = library_function(libc, name);
    uint64_t target = original ? interposers_entry(hook, original) : 0;
    for (uint32_t i = 0; target && (i = library_find(libc, name, i));)
        if (libc->base + libc->symbols[i].st_value == original)
            __atomic_store_n(&libc->symbols[i].st_value, target - libc->base, __ATOMIC_RELEASE);
    return target || !original;
}

static bool redirect_all(const struct library *jacket, const struct library *libc)
{
    const Elf64_Phdr *segment = libc->first_segment;
    int protection = PROT_READ | (segment->p_flags & PF_X ? PROT_EXEC : 0) | (segment->p_flags & PF_W ? PROT_WRITE : 0);
    if ((uint64_t)libc->symbols - libc->start >= segment->p_memsz ||
        RAW(SYS_mprotect, libc->start, segment->p_memsz, protection | PROT_WRITE) != 0)
        return false;
    bool is_complete = true;
    for (uint32_t i = jacket->first_definition, end = library_symbol_count(jacket); i < end; i++)
        is_complete &= redirect(libc, library_name_of(jacket, i), jacket->base + jacket->symbols[i].st_value);
    RAW(SYS_mprotect, libc->start, segment->p_memsz, protection);
    return is_complete;
}

/* Several threads may do this at once. The loader's lock is never taken under the keeper's. */
static void redirect_once(bool is_needed)
{
    static volatile bool is_redirected;
    struct libraries found = {0};
    struct interposers interposers;
    if (is_redirected)
        return;
    dl_iterate_phdr(find_libraries, &found);
    if (!is_needed && !found.may_look_up)
        return;
    bool is_possible = found.libc.bucket_count && found.jacket.bucket_count &&
                       interposers_find(&interposers, &found.jacket, &found.libc);
    struct change change = change_begin();
    keeper_lock();
    if (!is_redirected && is_possible) {
        interposers_begin(&interposers, &found.libc);
        is_possible = redirect_all(&found.jacket, &found.libc);
    }
    if (!is_possible)
        lose();
    is_redirected = true;
    keeper_unlock();
    change_end(&change);
}

void redirect_libc_symbols(void)
{
    redirect_once(true);
}

__attribute__((constructor)) static void redirect_at_start(void)
{
    if (jacket_is_on())
        redirect_once(false);
}
