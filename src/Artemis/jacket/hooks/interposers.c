#define _GNU_SOURCE
#include "interposers.h"
#include "real.h"

#define ENTRIES_MAX 384
#define ENTRY_BYTES 16
#define TEXT(number) #number
#define NUMBER(macro) TEXT(macro)
#define LINKED_AS(name) __asm__(name) __attribute__((visibility("hidden")))

extern const char entries[] LINKED_AS("interposer_entries");
extern const char file_hooks_start[] LINKED_AS("__start_file_hooks"), file_hooks_end[] LINKED_AS("__stop_file_hooks");

__thread const struct real_functions *file_functions __attribute__((tls_model("initial-exec")));

static struct real_functions libc_functions;
static struct interposers interposers;
static unsigned target_count;
static struct {
    uint64_t hook, original;
} targets[ENTRIES_MAX];

struct search {
    struct interposers *found;
    const struct library *jacket, *libc;
};

static bool may_replace_hook(const struct library *library, const struct library *jacket)
{
    for (uint32_t i = library_symbol_count(jacket); i > jacket->first_definition; i--)
        if (library_find(library, library_name_of(jacket, i - 1), 0))
            return true;
    return !library->bucket_count;
}

static int add_interposer(struct dl_phdr_info *loaded, size_t size, void *argument)
{
    (void)size;
    const struct search *search = argument;
    struct interposers *found = search->found;
    struct library library = library_read(loaded);
    if (!*loaded->dlpi_name || library.base == search->libc->base || !may_replace_hook(&library, search->jacket))
        return 0;
    if (found->count == INTERPOSERS_MAX)
        return 1;
    found->ranges[found->count].start = library.start;
    found->ranges[found->count++].end = library.end;
    return 0;
}

static bool is_replaced(const struct library *libc, uint64_t function)
{
    return function && !library_contains(libc, function);
}

bool interposers_find(struct interposers *found, const struct library *jacket, const struct library *libc)
{
    const struct real_functions *next = real();
    bool has_any = false;
#define CHECK(name) has_any |= is_replaced(libc, (uint64_t)next->name);
    REAL_FUNCTIONS(CHECK)
    found->count = 0;
    return !has_any || dl_iterate_phdr(add_interposer, &(struct search){found, jacket, libc}) == 0;
}

void interposers_begin(const struct interposers *found, const struct library *libc)
{
    if (!found->count)
        return;
    interposers = *found;
#define FIND(name) libc_functions.name = (__typeof__(libc_functions.name))library_function(libc, #name);
    REAL_FUNCTIONS(FIND)
}

uint64_t interposers_entry(uint64_t hook, uint64_t original)
{
    if (!interposers.count)
        return hook;
    if (original == (uint64_t)libc_functions.dlopen && real()->dlopen != libc_functions.dlopen)
        return original; /* these two hooks jump, so the caller tells nothing */
    if (original == (uint64_t)libc_functions.dlmopen && real()->dlmopen != libc_functions.dlmopen)
        return original;
    if (target_count == ENTRIES_MAX)
        return 0;
    targets[target_count].hook = hook;
    targets[target_count].original = original;
    return (uint64_t)entries + (uint64_t)ENTRY_BYTES * target_count++;
}

/* No file hook has more than five arguments. */
static long call_file_hook(long a, long b, long c, long d, long e, long (*hook)(long, ...))
{
    const struct real_functions *before = file_functions;
    file_functions = &libc_functions;
    long result = hook(a, b, c, d, e);
    file_functions = before;
    return result;
}

static __attribute__((used)) uint64_t select_target(unsigned entry, uint64_t caller, uint64_t *sixth_argument)
{
    uint64_t hook = targets[entry].hook;
    if (hook >= (uint64_t)file_hooks_start && hook < (uint64_t)file_hooks_end) {
        *sixth_argument = hook;
        return (uint64_t)call_file_hook;
    }
    for (unsigned i = 0; i < interposers.count; i++)
        if (caller >= interposers.ranges[i].start && caller < interposers.ranges[i].end)
            return targets[entry].original;
    return hook;
}

__asm__(".pushsection .text\n .balign " NUMBER(ENTRY_BYTES) "\n interposer_entries:\n"
        ".set .Lindex, 0\n .rept " NUMBER(ENTRIES_MAX) "\n"
        "mov $.Lindex, %r11d\n jmp 1f\n .balign " NUMBER(ENTRY_BYTES) "\n .set .Lindex, .Lindex + 1\n"
        ".endr\n"
        "1: " SAVE_ARGUMENTS "mov %r11d, %edi\n mov 56(%rsp), %rsi\n mov %rsp, %rdx\n"
        "call select_target\n mov %rax, %r11\n" RESTORE_ARGUMENTS "jmp *%r11\n .popsection");
