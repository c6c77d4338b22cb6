/*
 * unsupported WHAT: has something that a checkpoint cannot save, says "has it", and waits for the file "leave"; gives
 * it back, says "left it", and waits for the file "go". Without it, "to the end" is told.
 */
#include "program.h"

#include <linux/aio_abi.h>
#include <linux/io_uring.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <fcntl.h>

enum { OCTETS = 4096, ENTRIES = 4, RING_OCTETS = 4096 };

static int descriptor, folder;
static void *mapped, *mapped_again;
static aio_context_t context;

static void ring_enter(void)
{
    struct io_uring_params parameters = {0};
    descriptor = (int)syscall(SYS_io_uring_setup, ENTRIES, &parameters);
    MUST(descriptor >= 0);
    mapped = mmap(NULL, RING_OCTETS, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, IORING_OFF_SQ_RING);
    MUST(mapped != MAP_FAILED);
}

static void ring_leave(void)
{
    MUST(munmap(mapped, RING_OCTETS) == 0 && close(descriptor) == 0);
}

static void aio_enter(void)
{
    MUST(syscall(SYS_io_setup, ENTRIES, &context) == 0);
}

static void aio_leave(void)
{
    MUST(syscall(SYS_io_destroy, context) == 0);
}

static void inotify_enter(void)
{
    folder = open(".", O_RDONLY | O_DIRECTORY);
    descriptor = inotify_init1(0);
    MUST(folder >= 0 && inotify_add_watch(descriptor, ".", IN_CREATE) > 0);
    MUST(close(open("noticed", O_CREAT | O_WRONLY, 0600)) == 0);
}

static void inotify_leave(void)
{
    char events[OCTETS];
    MUST(read(descriptor, events, sizeof events) > 0 && close(descriptor) == 0);
}

static void twice_enter(void)
{
    mapped = mmap(NULL, OCTETS, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    mapped_again = mremap(mapped, 0, OCTETS, MREMAP_MAYMOVE);
    MUST(mapped != MAP_FAILED && mapped_again != MAP_FAILED);
}

static void twice_leave(void)
{
    MUST(munmap(mapped_again, OCTETS) == 0);
}

static const struct {
    const char *name;
    void (*enter)(void), (*leave)(void);
} kinds[] = {
    {"ring", ring_enter, ring_leave},
    {"aio", aio_enter, aio_leave},
    {"inotify", inotify_enter, inotify_leave},
    {"twice", twice_enter, twice_leave},
};

static void wait_for(const char *file)
{
    while (access(file, F_OK) != 0)
        rest_ms(2);
}

int main(int count, char **arguments)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    MUST(count == 2);
    for (unsigned i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (strcmp(kinds[i].name, arguments[1]))
            continue;
        kinds[i].enter();
        printf("has it\n");
        wait_for("leave");
        kinds[i].leave();
        printf("left it\n");
        wait_for("go");
    }
    printf("to the end\n");
    return 0;
}
