#define _GNU_SOURCE
#include "start.h"
#include <fcntl.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include "arena.h"
#include "plan.h"
#include "syscalls.h"
#include "text.h"

enum { AUXILIARY_WORDS = 128 };

/* What the kernel noted at exec. A restart executes the restorer, and finds these in the checkpoint's pages. */
static struct prctl_mm_map first_layout;
static __u64 auxiliary[AUXILIARY_WORDS];
static uint32_t auxiliary_words;

/* The numbers are those of the fields in proc(5). */
struct prctl_mm_map start_memory_layout(void)
{
    const char *now = read_whole("/proc/self/stat") < 0 ? "" : (const char *)table(SCRATCH_TEXT)->data;
    return (struct prctl_mm_map){
        .start_code = stat_number(now, 26), .end_code = stat_number(now, 27), .start_stack = stat_number(now, 28),
        .start_data = stat_number(now, 45), .end_data = stat_number(now, 46), .start_brk = stat_number(now, 47),
        .brk = (uint64_t)RAW(SYS_brk, 0), .arg_start = stat_number(now, 48), .arg_end = stat_number(now, 49),
        .env_start = stat_number(now, 50), .env_end = stat_number(now, 51), .exe_fd = ~0u};
}

static void note_auxiliary(char **environment)
{
    while (*environment)
        environment++;
    const uint64_t *words = (const uint64_t *)(environment + 1);
    do
        auxiliary_words += 2;
    while (words[auxiliary_words - 2] && auxiliary_words < AUXILIARY_WORDS);
    copy_octets(auxiliary, words, auxiliary_words * sizeof *words);
}

static uint32_t add_strings(char *const *strings)
{
    struct table *start = table(SECTION_START);
    uint64_t before = start->used;
    for (; *strings; strings++) {
        uint64_t length = text_length(*strings) + 1;
        copy_octets(start->data + start->used, *strings, length);
        start->used += length;
    }
    return (uint32_t)(start->used - before);
}

void start_note(char **arguments, char **environment)
{
    char exe[4096] = "", cwd[4096] = "/";
    struct rlimit stack;
    struct start *start = table_add(SECTION_START, sizeof *start);
    RAW(SYS_readlink, "/proc/self/exe", exe, sizeof exe - 1);
    RAW(SYS_getcwd, cwd, sizeof cwd);
    RAW(SYS_prlimit64, 0, RLIMIT_STACK, 0, &stack);
    start->stack_limit = stack.rlim_cur;
    start->arguments_at = (uint64_t)arguments[0];
    start->exe_length = add_strings((char *[]){exe, 0});
    start->cwd_length = add_strings((char *[]){cwd, 0});
    start->arguments_length = add_strings(arguments);
    start->environment_length = add_strings(environment);
    first_layout = start_memory_layout();
    note_auxiliary(environment);
    ARENA->is_random = !(RAW(SYS_personality, 0xffffffff) & ADDR_NO_RANDOMIZE);
}

bool start_may_be_saved(void)
{
    const char *exe = (const char *)(TABLE_AT(SECTION_START, struct start) + 1);
    if (ARENA->is_random)
        return fail(FAILURE_UNSUPPORTED, "The program was executed with random addresses, which a restart cannot give "
                                         "it again: start it without setarch, and not through a setuid program.");
    if (text_ends(exe, "/ld-linux-x86-64.so.2"))
        return fail(FAILURE_UNSUPPORTED, "The program was started as an argument of the loader: execute it directly.");
    return true;
}

static bool name_executable(struct prctl_mm_map map, const char *path)
{
    long file = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0);
    map.exe_fd = (uint32_t)file;
    bool is_named = file >= 0 && RAW(SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, &map, sizeof map, 0) == 0;
    RAW(SYS_close, file);
    return is_named;
}

/* The installed file comes first, whatever its version: programs find their other files from its path. */
static void restore_executable(struct prctl_mm_map map, const char *installed)
{
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    if (name_executable(map, installed))
        return;
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_REGIONS, struct region); i++)
        if (saved[i].start <= map.start_code && map.start_code < saved[i].end)
            name_executable(map, plan_string(saved[i].path));
}

void start_restore(void)
{
    const struct start *start = PLAN_AT(SECTION_START, struct start);
    table(SECTION_START)->used = plan_octets(SECTION_START);
    copy_octets(table(SECTION_START)->data, start, plan_octets(SECTION_START));
    struct prctl_mm_map map = first_layout;
    map.brk = (uint64_t)RAW(SYS_brk, 0);
    RAW(SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, &map, sizeof map, 0);
    restore_executable(map, (const char *)(start + 1));
    map.auxv = auxiliary; /* by itself, since an older kernel may have no room for it */
    map.auxv_size = auxiliary_words * sizeof *auxiliary;
    RAW(SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, &map, sizeof map, 0);
}
