/*
 * A program with much memory, for the figures of `ccr bench artemis`.
 *
 *   resident serve MIB PERCENT         fills MIB of memory; for each line on stdin it rewrites PERCENT of the pages
 *                                      (drawn anew each time) and answers "dirtied PAGES gap 0"
 *   resident watch MIB PERCENT         the same, but it looks at the clock all the time; "dirtied PAGES gap NS" tells
 *                                      the longest time that it did not, since the line before; "gap" rewrites nothing
 *   resident serve|watch MIB PERCENT N the same in each of N processes, which pass the line on to each other; the
 *                                      answer has the sum of their pages, and the longest gap of all
 *   resident floor MIB PERCENT ROUNDS  what a pause cannot be shorter than: rewrites as many pages, and times both
 *                                      PAGEMAP_SCANs of the region and the copying of those pages into memory that
 *                                      exists already; prints nanoseconds, a line a round
 *   resident least MIB PERCENT ROUNDS  the same with scans that do not ask whether a page is a file's
 *   resident work ROUNDS KIB           after a line: a fixed amount of arithmetic; each round rewrites KIB of its
 *                                      memory; prints the nanoseconds that all of it took
 *   resident turns ROUNDS KIB          says "ready", and does the same for each line
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/userfaultfd.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define PAGE 4096ul
#define SCAN _IOWR('f', 16, struct scan)
#define REGIONS_MAX (1u << 20)

enum { WRITTEN = 2, FILE_PAGE = 4, PRESENT = 8, SWAPPED = 16, ZERO_PAGE = 32 };
enum { WP_MATCHING = 1, CHECK_WPASYNC = 2 };

struct run {
    uint64_t start, end, categories;
};

struct scan {
    uint64_t size, flags, start, end, walk_end, vec, vec_len, max_pages;
    uint64_t inverted, mask, anyof, returned;
};

static uint64_t state = 88172645463325252ull;

static uint64_t draw(void)
{
    state ^= state << 13;
    state ^= state >> 7;
    return state ^= state << 17;
}

static uint64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static void fail(const char *what)
{
    perror(what);
    exit(1);
}

static unsigned char *fill(size_t pages)
{
    unsigned char *memory =
        mmap(NULL, pages * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) {
        fail("mmap");
    }
    madvise(memory, pages * PAGE, MADV_NOHUGEPAGE);
    for (size_t i = 0; i < pages * PAGE; i += sizeof(uint64_t)) {
        *(uint64_t *)(memory + i) = draw();
    }
    return memory;
}

/* One page of each stretch of 100 / percent, so that their number is exact and their places are drawn. */
static size_t rewrite(unsigned char *memory, size_t pages, unsigned percent)
{
    size_t stretch = 100 / percent, count = 0;
    for (size_t at = 0; at + stretch <= pages; at += stretch, count++) {
        *(uint64_t *)(memory + (at + draw() % stretch) * PAGE) = draw();
    }
    return count;
}

/* The child of this process, if it has one: it gets each line too, and answers in the same words. */
static FILE *to_next, *from_next;

static void make_chain(unsigned processes)
{
    for (; processes > 1; processes--) {
        int down[2], up[2];
        pid_t child = pipe(down) < 0 || pipe(up) < 0 ? -1 : fork();
        if (child < 0) {
            fail("fork");
        }
        if (child > 0) {
            close(down[0]), close(up[1]);
            to_next = fdopen(down[1], "w"), from_next = fdopen(up[0], "r");
            return;
        }
        dup2(down[0], STDIN_FILENO), dup2(up[1], STDOUT_FILENO);
        close(down[0]), close(down[1]), close(up[0]), close(up[1]);
    }
}

static void say_ready(void)
{
    char line[64];
    if (from_next != NULL && fgets(line, sizeof line, from_next) == NULL) {
        fail("the next process");
    }
    puts("ready");
    fflush(stdout);
}

static void answer(const char *line, size_t dirtied, uint64_t gap)
{
    char said[64];
    size_t more = 0;
    unsigned long long other = 0;
    if (to_next != NULL && (fputs(line, to_next) < 0 || fflush(to_next) != 0 ||
                            fgets(said, sizeof said, from_next) == NULL ||
                            sscanf(said, "dirtied %zu gap %llu", &more, &other) != 2)) {
        fail("the next process");
    }
    printf("dirtied %zu gap %llu\n", dirtied + more, other > gap ? other : (unsigned long long)gap);
    fflush(stdout);
}

static int serve(size_t pages, unsigned percent, unsigned processes)
{
    make_chain(processes);
    state += (uint64_t)getpid(); /* no two have the same pages */
    unsigned char *memory = fill(pages);
    char line[64];
    say_ready();
    while (fgets(line, sizeof line, stdin) != NULL) {
        answer(line, rewrite(memory, pages, percent), 0);
    }
    return 0;
}

/* Whoever stops it, and however, it sees how long it stood. It naps between two looks: the CPU stays free. */
static int watch(size_t pages, unsigned percent, unsigned processes)
{
    make_chain(processes);
    state += (uint64_t)getpid();
    unsigned char *memory = fill(pages);
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    const struct timespec nap = {0, 50000 * processes};
    char line[64];
    say_ready();
    for (uint64_t last = now_ns(), gap = 0;;) {
        nanosleep(&nap, NULL);
        uint64_t now = now_ns();
        gap = now - last > gap ? now - last : gap;
        last = now;
        if (poll(&input, 1, 0) > 0) {
            if (fgets(line, sizeof line, stdin) == NULL) {
                return 0;
            }
            answer(line, strcmp(line, "gap\n") == 0 ? 0 : rewrite(memory, pages, percent), gap);
            gap = 0;
            last = now_ns();
        }
    }
}

/* What is asked of each page besides: whether it is a file's, which costs a look at its description. */
static uint64_t asked_too = FILE_PAGE;

static long scan(int pagemap, unsigned char *memory, size_t pages, uint64_t flags, uint64_t written, struct run *runs)
{
    struct scan one = {
        .size = sizeof one,
        .flags = flags,
        .start = (uint64_t)memory,
        .end = (uint64_t)memory + pages * PAGE,
        .vec = (uint64_t)runs,
        .vec_len = REGIONS_MAX,
        .inverted = asked_too | ZERO_PAGE,
        .mask = written | asked_too | ZERO_PAGE,
        .anyof = PRESENT | SWAPPED,
        .returned = PRESENT | SWAPPED,
    };
    long count = ioctl(pagemap, SCAN, &one);
    if (count < 0) {
        fail("PAGEMAP_SCAN");
    }
    return count;
}

static void track(unsigned char *memory, size_t pages)
{
    int fault = (int)syscall(SYS_userfaultfd, O_CLOEXEC | O_NONBLOCK | UFFD_USER_MODE_ONLY);
    struct uffdio_api api = {.api = UFFD_API, .features = 1 << 15 /* WP_ASYNC */};
    struct uffdio_register all = {.range = {(uint64_t)memory, pages * PAGE}, .mode = UFFDIO_REGISTER_MODE_WP};
    if (fault < 0 || ioctl(fault, UFFDIO_API, &api) < 0 || ioctl(fault, UFFDIO_REGISTER, &all) < 0) {
        fail("userfaultfd");
    }
}

static int floor_of_pause(size_t pages, unsigned percent, unsigned rounds)
{
    unsigned char *memory = fill(pages);
    size_t most = pages * percent / 100 + 1;
    unsigned char *copy = malloc(most * PAGE);
    struct run *runs = malloc(REGIONS_MAX * sizeof *runs);
    int pagemap = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    if (copy == NULL || runs == NULL || pagemap < 0) {
        fail("floor");
    }
    memset(copy, 1, most * PAGE);
    memset(runs, 1, REGIONS_MAX * sizeof *runs);
    track(memory, pages);
    scan(pagemap, memory, pages, WP_MATCHING | CHECK_WPASYNC, WRITTEN, runs);
    for (unsigned i = 0; i < rounds; i++) {
        rewrite(memory, pages, percent);
        uint64_t began = now_ns();
        scan(pagemap, memory, pages, 0, 0, runs);
        long dirty = scan(pagemap, memory, pages, WP_MATCHING | CHECK_WPASYNC, WRITTEN, runs);
        unsigned char *to = copy;
        for (long r = 0; r < dirty; r++) {
            size_t size = runs[r].end - runs[r].start;
            memcpy(to, (void *)runs[r].start, size);
            to += size;
        }
        printf("%llu\n", (unsigned long long)(now_ns() - began));
    }
    return 0;
}

static int work(unsigned char *memory, unsigned rounds, size_t kib)
{
    while (getchar() != '\n') {
        if (feof(stdin)) {
            return 2;
        }
    }
    uint64_t began = now_ns(), sum = draw();
    for (unsigned i = 0; i < rounds; i++) {
        for (unsigned k = 0; k < 1000000; k++) {
            sum += draw() & 1;
        }
        for (size_t at = 0; at < kib * 1024; at += PAGE) {
            *(uint64_t *)(memory + at) = sum + i;
        }
    }
    printf("%llu %llu\n", (unsigned long long)(now_ns() - began), (unsigned long long)sum);
    return fflush(stdout);
}

int main(int count, char **argument)
{
    if ((count == 4 || count == 5) && (strcmp(argument[1], "watch") == 0 || strcmp(argument[1], "serve") == 0)) {
        return (argument[1][0] == 'w' ? watch : serve)(strtoul(argument[2], NULL, 10) << 8, (unsigned)atoi(argument[3]),
                                                       count == 5 ? (unsigned)atoi(argument[4]) : 1);
    }
    if (count == 5 && (strcmp(argument[1], "floor") == 0 || strcmp(argument[1], "least") == 0)) {
        asked_too = argument[1][0] == 'f' ? FILE_PAGE : 0;
        return floor_of_pause(
            strtoul(argument[2], NULL, 10) << 8, (unsigned)atoi(argument[3]), (unsigned)atoi(argument[4]));
    }
    if (count == 4 && (strcmp(argument[1], "work") == 0 || strcmp(argument[1], "turns") == 0)) {
        unsigned rounds = (unsigned)atoi(argument[2]);
        size_t kib = strtoul(argument[3], NULL, 10);
        unsigned char *memory = fill(kib * 1024 / PAGE);
        if (argument[1][0] == 'w') {
            return work(memory, rounds, kib);
        }
        for (say_ready(); work(memory, rounds, kib) == 0;) {
        }
        return 0;
    }
    fputs("resident serve|watch MIB PERCENT [N] | floor|least MIB PERCENT ROUNDS | work|turns ROUNDS KIB\n", stderr);
    return 2;
}
