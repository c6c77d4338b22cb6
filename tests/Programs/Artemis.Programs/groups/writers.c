/*
 * writers KIND: three processes share 32 MiB. For each octet in the file "orders" a page is changed, in the way that
 * KIND names, and "done" is printed. When the file "go" is there, the first looks whether all changes are.
 */
#include "shares.h"

#include <sys/stat.h>
#include <sys/syscall.h>

enum { PAGE = 4096, PAGES = 8192, OCTETS = PAGES * PAGE, SPAN = 1024 /* pages: one whole page table at least */ };

static char *memory;
static char expected[PAGES];
static struct {
    _Atomic int asked, answered;
} *turn;

static char *page_of(int order)
{
    return memory + (size_t)order * SPAN * PAGE;
}

static void by_member(int order)
{
    *page_of(order) = 'w';
}

static void by_kernel(int order)
{
    int ends[2];
    MUST(pipe(ends) == 0 && write(ends[1], "w", 1) == 1 && read(ends[0], page_of(order), 1) == 1);
    close(ends[0]), close(ends[1]);
}

static void by_child_that_ends(int order)
{
    pid_t child = (pid_t)syscall(SYS_fork);
    if (!child) {
        by_member(order);
        syscall(SYS_exit_group, 0);
    }
    MUST(status_of(child) == 0);
}

static void and_drop(int order)
{
    by_member(order);
    MUST(syscall(SYS_madvise, page_of(order), PAGE, MADV_DONTNEED) == 0);
}

static void and_drop_table(int order)
{
    for (int page = 0; page < SPAN; page++)
        page_of(order)[page * PAGE + 1] = 1;
    by_member(order);
    MUST(syscall(SYS_madvise, page_of(order), SPAN * PAGE, MADV_DONTNEED) == 0);
}

static void and_unmap(int order)
{
    by_member(order);
    MUST(munmap(page_of(order), PAGE) == 0);
}

static void and_end(int order)
{
    by_member(order);
    turn->answered = order;
    _exit(0);
}

static void through_second_mapping(int order)
{
    char *second = mremap(page_of(order), 0, PAGE, MREMAP_MAYMOVE);
    MUST(second != MAP_FAILED);
    *second = 'w';
    MUST(munmap(second, PAGE) == 0);
}

static void through_raw_mapping(int order)
{
    *(char *)syscall(SYS_mremap, page_of(order), 0, PAGE, MREMAP_MAYMOVE) = 'w';
}

static void give_back(int order)
{
    MUST(madvise(page_of(order), PAGE, MADV_REMOVE) == 0);
}

static void give_back_raw(int order)
{
    MUST(syscall(SYS_madvise, page_of(order), PAGE, MADV_REMOVE) == 0);
}

static const struct way {
    const char *name;
    void (*change)(int order);
    char leaves;
} ways[] = {
    {"member", by_member, 'w'}, {"kernel", by_kernel, 'w'}, {"child", by_child_that_ends, 'w'},
    {"drop", and_drop, 'w'}, {"drop-table", and_drop_table, 'w'}, {"unmap", and_unmap, 'w'}, {"end", and_end, 'w'},
    {"second", through_second_mapping, 'w'}, {"second-raw", through_raw_mapping, 'w'}, {"remove", give_back, 0},
    {"remove-raw", give_back_raw, 0},
};

static int orders(void)
{
    struct stat file;
    return stat("orders", &file) == 0 ? (int)file.st_size : 0;
}

/* Two others take turns, so that whoever saves the memory, another one changes it. */
static void obey(const struct way *way, int order)
{
    UNTIL(turn->asked == order);
    way->change(order);
    turn->answered = order;
    for (;;)
        pause();
}

int main(int count, char **arguments)
{
    const struct way *way = ways;
    pid_t children[2];
    while (strcmp(way->name, arguments[count - 1]))
        way++;
    setvbuf(stdout, NULL, _IOLBF, 0);
    turn = shared_memory(sizeof *turn);
    memory = shared_memory(OCTETS);
    for (int page = 0; page < PAGES; page++)
        memory[(size_t)page * PAGE] = expected[page] = 'a';
    for (int order = 1; order <= 2; order++)
        if (!(children[order - 1] = fork()))
            obey(way, order);
    printf("done\n");
    for (int order = 1; order <= 2; order++) {
        UNTIL(orders() >= order);
        turn->asked = order;
        UNTIL(turn->answered == order);
        expected[order * SPAN] = way->leaves;
        if (way->change == give_back)
            (void)*(volatile char *)page_of(order);
        printf("done\n");
    }
    UNTIL(access("go", F_OK) == 0);
    for (int page = 0; page < PAGES; page++)
        if (memory[(size_t)page * PAGE] != expected[page])
            wrong("page %d holds %d, not %d", page, memory[(size_t)page * PAGE], expected[page]);
    kill(children[0], SIGKILL), kill(children[1], SIGKILL);
    printf("as before\n");
    return 0;
}
