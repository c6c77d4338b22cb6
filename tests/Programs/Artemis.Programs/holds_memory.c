/* Memory that is more than its octets. */
#include "holds.h"

#include <stdbool.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>

static bool has_guards;

static void memfd_enter(void)
{
    one = memfd_create("sealed", MFD_ALLOW_SEALING);
    MUST(write(one, "text", 4) == 4 && fcntl(one, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) == 0);
    memory = mmap(NULL, PAGE, PROT_READ, MAP_PRIVATE, one, 0);
    MUST(memory != MAP_FAILED && *memory == 't');
}

static void memfd_look(void)
{
    MUST(fcntl(one, F_GET_SEALS) == (F_SEAL_SHRINK | F_SEAL_GROW));
    MUST(pwrite(one, "T", 1, 0) == 1 && *(volatile char *)memory == 'T');
}

static void guarded_enter(void)
{
    one = open("data", O_RDWR | O_CREAT, 0644);
    MUST(ftruncate(one, PAGE) == 0);
    memory = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, one, 0);
    MUST(memory != MAP_FAILED && close(one) == 0);
    *memory = 'a';
    MUST(mprotect(memory, PAGE, PROT_READ) == 0);
}

static void guarded_look(void)
{
    MUST(*memory == 'a' && mprotect(memory, PAGE, PROT_READ | PROT_WRITE) == 0);
    *memory = 'b';
}

static void wiped_enter(void)
{
    memory = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    MUST(madvise(memory, PAGE, MADV_WIPEONFORK) == 0);
    *memory = 'k';
}

static void wiped_look(void)
{
    int status;
    pid_t child = fork();
    if (child == 0)
        _exit(*memory);
    MUST(*memory == 'k' && waitpid(child, &status, 0) == child && status == 0);
}

static void growing_enter(void)
{
    enum { ROOM = 1 << 20 };
    char *hole = mmap(NULL, ROOM, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    MUST(hole != MAP_FAILED && munmap(hole, ROOM) == 0);
    memory = mmap(hole + ROOM - 2 * PAGE, 2 * PAGE, PROT_READ | PROT_WRITE,
                  MAP_PRIVATE | MAP_ANONYMOUS | MAP_GROWSDOWN | MAP_FIXED, -1, 0);
    MUST(memory != MAP_FAILED);
}

static void growing_look(void)
{
    for (int page = 1; page < 4; page++)
        ((volatile char *)memory)[-page * PAGE] = 1;
}

/* Given back after it was saved, and only read since: zeros, whatever it held. */
static void given_back_enter(void)
{
    memory = mmap(NULL, 16 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    MUST(memory != MAP_FAILED);
    memset(memory, 'A', 16 * PAGE);
    printf("filled\n");
    while (access("saved", F_OK) != 0)
        rest_ms(2);
    MUST(madvise(memory, 16 * PAGE, MADV_DONTNEED) == 0);
    for (int page = 0; page < 16; page++)
        MUST(((volatile char *)memory)[page * PAGE] == 0);
}

static void given_back_look(void)
{
    for (int page = 0; page < 16; page++)
        MUST(memory[page * PAGE] == 0);
}

enum { GUARD_INSTALL = 102, GUARD_REMOVE = 103 }; /* of MADV_, since Linux 6.13 */

/* The kernel itself does not touch a guard: no signal has to be caught. */
static bool is_guarded(int page)
{
    return write(one, memory + page * PAGE, 1) < 0 && errno == EFAULT;
}

/* Two of eight pages, one of which had been written. */
static void guards_enter(void)
{
    memory = mmap(NULL, 8 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    one = open("guards", O_WRONLY | O_CREAT, 0644);
    MUST(memory != MAP_FAILED && one >= 0);
    memset(memory, 'A', 4 * PAGE);
    has_guards = madvise(memory + 3 * PAGE, 2 * PAGE, GUARD_INSTALL) == 0;
    MUST(has_guards || errno == EINVAL);
    MUST(is_guarded(3) == has_guards && is_guarded(4) == has_guards);
}

static void guards_look(void)
{
    MUST(is_guarded(3) == has_guards && is_guarded(4) == has_guards && !is_guarded(2) && !is_guarded(5));
    MUST(memory[3 * PAGE - 1] == 'A' && memory[5 * PAGE] == 0);
    MUST(!has_guards || (madvise(memory + 3 * PAGE, 2 * PAGE, GUARD_REMOVE) == 0 && memory[3 * PAGE] == 0));
}

/* Bypasses the C library, through which a group gets no key. */
static int raw_key(long rights)
{
    long result;
    __asm__ volatile("syscall" : "=a"(result) : "a"(SYS_pkey_alloc), "D"(0L), "S"(rights) : "rcx", "r11", "memory");
    return (int)result;
}

/* The first of two keys is free again. Only some processors have them: eng/guest.sh runs this. */
static void keys_enter(void)
{
    int first = raw_key(0);
    one = raw_key(PKEY_DISABLE_ACCESS);
    memory = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    MUST(first > 0 && one > 0 && memory != MAP_FAILED && pkey_free(first) == 0);
    *memory = 's';
    MUST(pkey_mprotect(memory, PAGE, PROT_READ | PROT_WRITE, one) == 0);
}

static void keys_look(void)
{
    MUST(pkey_get(one) == PKEY_DISABLE_ACCESS && pkey_set(one, 0) == 0 && *memory == 's');
}

int main(int count, char **arguments)
{
    static const struct kind kinds[] = {
        {"memfd", memfd_enter, memfd_look}, {"guarded", guarded_enter, guarded_look},
        {"wiped", wiped_enter, wiped_look}, {"growing", growing_enter, growing_look},
        {"given-back", given_back_enter, given_back_look}, {"guards", guards_enter, guards_look},
        {"keys", keys_enter, keys_look}, {0},
    };
    return hold(count, arguments, kinds);
}
