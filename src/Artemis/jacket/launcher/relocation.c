/* What the launcher does so that a restart does not depend on the loader's addresses: see relocator/relocator.h. */
#define _GNU_SOURCE
#include "launcher.h"
#include "../static_program.h"
#include "../wire.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* One that process 1 keeps open while it restarts several processes, and that the usual limit of 1024 allows. */
enum { COMMON_FOLDER_FD = JACKET_FD_FIRST + 23 };

/* The launcher contains the relocator, the restorer and the stub. The Makefile tells the assembler where they are. */
__asm__(".pushsection .rodata\n"
        "relocator_start: .incbin \"relocator.so\"\n"
        "relocator_end:\n"
        "restorer_start: .incbin \"restorer\"\n"
        "restorer_end:\n"
        "stub_start: .incbin \"stub\"\n"
        "stub_end:\n"
        ".popsection");
extern const char stub_start[] __attribute__((visibility("hidden")));
extern const char stub_end[] __attribute__((visibility("hidden")));
extern const char relocator_start[] __attribute__((visibility("hidden")));
extern const char relocator_end[] __attribute__((visibility("hidden")));
extern const char restorer_start[] __attribute__((visibility("hidden")));
extern const char restorer_end[] __attribute__((visibility("hidden")));

static char *unpack(const struct options *options, const char *name, const char *start, const char *end)
{
    char *folder = beside_socket(options, COMMON_FOLDER);
    char *path = join(folder, name, "");
    ssize_t length = (ssize_t)((uintptr_t)end - (uintptr_t)start);
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0500);
    if (file < 0 || write(file, start, (size_t)length) != length || fchmod(file, 0500) != 0 || close(file) != 0)
        fail(EXIT_SYSTEM, "%s cannot be written: %s.", path, strerror(errno));
    free(folder);
    return path;
}

char *unpack_restorer(const struct options *options)
{
    return unpack(options, options->is_group ? RESTORER_OF_SEVERAL : RESTORER_OF_ONE, restorer_start, restorer_end);
}

void unpack_stub(const struct options *options)
{
    free(unpack(options, STUB_FILE, stub_start, stub_end));
}

/* The loader would split a path with a space or colon. Then it gets the path of an inherited descriptor. */
static char *path_for_loader(const char *folder, const char *name)
{
    if (!strpbrk(folder, ": \t\n$"))
        return join(folder, name, "");
    char *path = NULL;
    int opened = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int kept = opened < 0 ? -1 : fcntl(opened, F_DUPFD, COMMON_FOLDER_FD);
    if (kept < 0 || asprintf(&path, "/proc/self/fd/%d/%s", kept, name) < 0)
        fail(EXIT_SYSTEM, "%s cannot be kept open: %s.", folder, strerror(errno));
    close(opened);
    return path;
}

char *preload_with_relocator(const struct options *options, const char *preload)
{
    const char *name = options->is_group ? RELOCATOR_OF_SEVERAL : RELOCATOR_OF_ONE;
    char *folder = beside_socket(options, COMMON_FOLDER);
    free(unpack(options, name, relocator_start, relocator_end));
    char *path = path_for_loader(folder, name);
    /* Behind a space: process 1 gives its members all up to the first colon as the jacket's name. */
    int jacket_length = (int)strcspn(preload, ":");
    char *extended = NULL;
    if (asprintf(&extended, "%.*s %s%s", jacket_length, preload, path, preload + jacket_length) < 0)
        fail(EXIT_SYSTEM, "no memory.");
    free(path);
    free(folder);
    return extended;
}

static void cap_stack_limit(int plan, uint64_t hard_limit)
{
    struct slab_head head;
    struct start start;
    if (pread(plan, &head, sizeof head, 0) != sizeof head || head.sections[SECTION_START].length < sizeof start)
        return;
    off_t offset = (off_t)head.sections[SECTION_START].offset;
    if (pread(plan, &start, sizeof start, offset) != sizeof start || start.stack_limit <= hard_limit)
        return;
    start.stack_limit = hard_limit;
    if (pwrite(plan, &start, sizeof start, offset) != sizeof start)
        fail(EXIT_SYSTEM, "the plan of a process cannot be written: %s.", strerror(errno));
}

void cap_stack_limits(const struct options *options)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_STACK, &limit) != 0 || limit.rlim_max == RLIM_INFINITY)
        return;
    char *path = beside_socket(options, PLANS_FOLDER);
    DIR *plans = opendir(path);
    free(path);
    if (!plans)
        return; /* the jacket reports it */
    for (const struct dirent *entry = readdir(plans); entry; entry = readdir(plans)) {
        int plan = openat(dirfd(plans), entry->d_name, O_RDWR | O_CLOEXEC);
        if (plan < 0)
            continue;
        cap_stack_limit(plan, limit.rlim_max);
        close(plan);
    }
    closedir(plans);
}
