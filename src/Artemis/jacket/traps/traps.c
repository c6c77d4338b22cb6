/* The start and the restart of a process whose calls are trapped. */
#define _GNU_SOURCE
#include "traps.h"
#include <fcntl.h>
#include "common.h"
#include "end_restart.h"
#include "filter.h"
#include "generated_code.h"
#include "handler.h"
#include "inline_calls.h"
#include "keep.h"
#include "loader.h"
#include "preload.h"
#include "reserved_signals.h"
#include "static_program.h"
#include "supervision.h"
#include "symbols.h"

enum { EXIT_FORBIDDEN = 69 /* as the launcher's */, EXIT_NOT_EXECUTED = 126 /* as a shell's */ };
enum { GO_RUNTIME_BYTES_MIN = 400 << 10 };

#define EXPORTED __attribute__((visibility("default")))
#define NO_FILTER "Go and static programs need a seccomp filter, and this system denies prctl(PR_SET_SECCOMP). Allow " \
                  "that call in the container's profile, or use a kernel with CONFIG_SECCOMP_FILTER."

static Elf64_auxv_t *vector;
static const char *static_path;
static bool is_loaded;

/* Small tools are started often, and are spared a look at their file. */
static bool has_room_for_go(void)
{
    const Elf64_Phdr *segments = (const Elf64_Phdr *)auxiliary_entry(vector, AT_PHDR)->a_un.a_val;
    uint64_t bytes = 0;
    for (uint64_t i = auxiliary_entry(vector, AT_PHNUM)->a_un.a_val; i > 0; i--)
        bytes += segments[i - 1].p_memsz;
    return bytes >= GO_RUNTIME_BYTES_MIN;
}

static bool is_go_file(const char *path)
{
    long file = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
    bool is_go = is_go_program(file);
    RAW(SYS_close, file);
    return is_go;
}

void traps_recognize(char **environment)
{
    if (text_starts(*environment, PROGRAM_VARIABLE))
        static_path = *environment + text_length(PROGRAM_VARIABLE);
    while (*environment)
        environment++;
    vector = (Elf64_auxv_t *)(environment + 1);
    bypasses_library = static_path || (has_room_for_go() && is_go_file("/proc/self/exe"));
    filter_adopt();
}

static const char *set_up(void)
{
    const char *why = static_path ? loader_load(static_path, vector) : 0;
    if (why)
        return why;
    if (!filter_covers(auxiliary_entry(vector, AT_ENTRY)->a_un.a_val))
        return "It is written in Go, and was executed with random addresses. Start it without setarch.";
    if (!calls_are_trapped && filter_install() != 0)
        return NO_FILTER;
    is_loaded = static_path != 0;
    return 0;
}

static void refuse_start(const char *why, int status)
{
    char line[2 * FAILURE_TEXT_BYTES];
    struct writer writer = write_to(line, sizeof line);
    write_text(&writer, "jacket: ");
    write_text(&writer, static_path ? static_path : (const char *)auxiliary_entry(vector, AT_EXECFN)->a_un.a_val);
    write_text(&writer, " is not started. ");
    write_text(&writer, why);
    write_text(&writer, "\n");
    RAW(SYS_write, 2, line, writer.at - line);
    RAW(SYS_exit_group, status);
}

static bool has_stub(void)
{
    char stub[GROUP_PATH_BYTES];
    in_group_folder(stub, COMMON_FOLDER STUB_FILE);
    return RAW(SYS_access, stub, 0) == 0;
}

/* Such a program also runs without the filter. So it gets one only if its descendants keep working. */
static void trap_inline_calls(void)
{
    if (!calls_are_trapped && executable_has_inline_calls() && has_stub() &&
        (COMMON->has_own_network || tracer_is_possible()))
        filter_install();
}

bool traps_begin(char **arguments, char **environment, bool is_child)
{
    const char *why = bypasses_library ? set_up() : 0;
    if (!why) {
        if (calls_are_trapped) /* a program without the jacket may have handed it on */
            tracer_detach();
        if (vector) /* not at a restart */
            trap_inline_calls();
        return true;
    }
    /* Without a door, a helper that cannot be tracked may run, as in hooks/next_program.c. */
    bool is_helper = is_child || (COMMON->command_has_executed && static_path && !is_go_file(static_path));
    if (!is_helper || COMMON->has_own_network || (calls_are_trapped && !tracer_attach(TRACE_THREAD)))
        refuse_start(why, is_child ? EXIT_NOT_EXECUTED : EXIT_FORBIDDEN);
    ARENA->on = 1;
    keep_unseen();
    ARENA->on = 0;
    if (static_path) {
        if (is_go_file(static_path))
            jacket_environment_remove(environment);
        RAW(SYS_execve, static_path, arguments, environment + 1);
        refuse_start(why, EXIT_NOT_EXECUTED);
    }
    return false;
}

struct span {
    uint64_t start, end;
};

static int add_library(struct dl_phdr_info *loaded, size_t size, void *result)
{
    (void)size;
    struct span *span = result;
    if (*loaded->dlpi_name && !text_equal(loaded->dlpi_name, "linux-vdso.so.1")) {
        struct library library = library_read(loaded);
        span->start = library.start < span->start ? library.start : span->start;
        span->end = library.end > span->end ? library.end : span->end;
    }
    return 0;
}

void traps_watch_code(void)
{
    struct span libraries = {.start = ~0ull};
    if (!vector) /* a restart */
        return;
    if (!bypasses_library) /* else nearly every call would be trapped */
        dl_iterate_phdr(add_library, &libraries);
    reserve_sigsys(handle_trap);
    generated_code_begin(libraries.start, libraries.end);
    inline_calls_begin();
}

void traps_require_supervisor(void)
{
    if (calls_are_trapped || RAW(SYS_geteuid) == 0)
        supervisor_require();
}

void traps_restore(void)
{
    generated_code_add_thread();
    if (!calls_are_trapped)
        return;
    calls_are_trapped = has_stub(); /* an older server would take the filter for a sandbox */
    if (!calls_are_trapped && bypasses_library)
        end_restart("this release of Ccr cannot resume Go or static programs. Upgrade it on this node.", 0);
    if (calls_are_trapped && filter_install() != 0)
        end_restart(NO_FILTER, 0);
}

/* Go expects the auxiliary vector right after the environment, from which the jacket's variables were removed. */
static void fill_gap(char **environment)
{
    char **end = environment;
    while (*end)
        end++;
    if (((char **)vector - end) % 2 == 0) { /* an entry takes two words */
        *end = end > environment ? end[-1] : "";
        *++end = 0;
    }
    for (Elf64_auxv_t *entry = (Elf64_auxv_t *)(end + 1); entry < vector; entry++)
        entry->a_type = AT_IGNORE;
}

/* The jacket's last constructor: the Makefile links this directory after the hooks. */
__attribute__((constructor)) static void start_program(int count, char **arguments, char **environment)
{
    (void)count;
    if (is_loaded)
        loader_enter(arguments, environment + 1, vector);
    if (bypasses_library)
        fill_gap(environment);
}

/* The launcher looks for this symbol: a restarted group may have the jacket of an older release. */
EXPORTED void jacket_has_traps(struct group_call *group)
{
    (void)group;
}
