/* Asks the kernel for pages. PAGEMAP_SCAN answers with runs; older kernels have 64 bits for each page to be read. */
#define _GNU_SOURCE
#include "pagemap.h"
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include "arena.h"
#include "syscalls.h"
#include "text.h"

/* Of linux/fs.h, since kernel 6.7; the headers that this is built with may be older. */
enum category { IS_WRITTEN = 2, IS_FILE = 4, IS_PRESENT = 8, IS_SWAPPED = 16, IS_ZERO = 32, IS_GUARD = 256 };
enum scan_flag { SCAN_PROTECT = 1, SCAN_CHECK_WATCHED = 2 };

/* Of /proc/self/pagemap. */
#define BIT_PRESENT (1ull << 63)
#define BIT_SWAPPED (1ull << 62)
#define BIT_FILE (1ull << 61)
#define BIT_GUARD (1ull << 58)
#define BIT_PROTECTED (1ull << 57)
#define BIT_ONE_HAS_IT (1ull << 56)
#define BIT_SOFT_DIRTY (1ull << 55)

struct scan_run {
    uint64_t start;
    uint64_t end;
    uint64_t categories;
};

struct scan_request {
    uint64_t size, flags, start, end, walk_end, answers, answers_length, most_pages;
    uint64_t inverted, mask, any_mask, return_mask;
};

#define PAGEMAP_SCAN_CALL _IOWR('f', 16, struct scan_request)
#define SCAN_ANSWERS (1u << 20)
#define TABLE_SPAN (2ull << 20) /* of one page table */

void runs_clear(void)
{
    table_clear(SECTION_POPULATED);
    table_clear(SECTION_DIRTY);
    ARENA->populated_floor = ARENA->dirty_floor = 0;
}

bool runs_append(unsigned table_index, uint64_t start, uint64_t end)
{
    struct table *runs = table(table_index);
    struct run *last = (struct run *)(runs->data + runs->used) - 1;
    uint64_t floor = table_index == SECTION_DIRTY ? ARENA->dirty_floor : ARENA->populated_floor;
    if (runs->used > floor && last->end == start) {
        last->end = end;
        return true;
    }
    struct run *added = table_add(table_index, sizeof *added);
    if (!added)
        return false;
    added->start = start;
    added->end = end;
    return true;
}

/* What is asked of a region's pages. */
struct question {
    enum backing backing;
    bool changed_too;
};

/*
 * A page that is its file's now may have been the program's own when it was saved last, and nothing tells: where it
 * belongs to the image at all, it counts as changed.
 */
static bool add(struct question question, uint64_t start, uint64_t end, bool of_file, bool written)
{
    if (of_file && question.backing == NAMED_FILE)
        return true;
    return runs_append(SECTION_POPULATED, start, end) &&
           (!question.changed_too || !(written || of_file) || runs_append(SECTION_DIRTY, start, end));
}

/*
 * Behind a file, "swapped" may also be what a watched page leaves when the program gives it back to the file. Only when
 * it is brought in does the kernel tell whose it is; behind the file's end there is none.
 */
static bool add_swapped(struct question question, uint64_t start, uint64_t end, bool written)
{
    for (uint64_t page = start; page < end; page += PAGE_SIZE_BYTES) {
        char octet;
        uint64_t bits;
        if (RAW(SYS_pread64, ARENA->own_fds[OWN_MEMORY], &octet, 1, page) != 1)
            continue;
        if (RAW(SYS_pread64, ARENA->own_fds[OWN_PAGEMAP], &bits, 8, page / PAGE_SIZE_BYTES * 8) != 8 ||
            !add(question, page, page + PAGE_SIZE_BYTES, bits & BIT_FILE, written))
            return false;
    }
    return true;
}

/* One call tells both what exists and what was written: the answers carry it. */
static long scan(struct scan_request request, struct question question)
{
    struct scan_run *answers = (struct scan_run *)table(SCRATCH_SCAN)->data;
    request.size = sizeof request;
    request.answers = (uint64_t)answers;
    request.answers_length = SCAN_ANSWERS;
    request.any_mask = IS_PRESENT | IS_SWAPPED;
    request.return_mask = IS_PRESENT | (question.changed_too ? IS_WRITTEN : 0) |
                          (question.backing != NO_FILE ? IS_SWAPPED | IS_FILE : 0);
    while (request.start < request.end) {
        long got = RAW(SYS_ioctl, ARENA->own_fds[OWN_PAGEMAP], PAGEMAP_SCAN_CALL, &request);
        if (got < 0)
            return got;
        for (long i = 0; i < got; i++) {
            uint64_t start = answers[i].start, end = answers[i].end, categories = answers[i].categories;
            bool written = categories & IS_WRITTEN;
            if (categories & IS_SWAPPED ? !add_swapped(question, start, end, written)
                                        : !add(question, start, end, categories & IS_FILE, written))
                return -ENOMEM;
        }
        if (got < SCAN_ANSWERS) /* walk_end may lie before the end although all was seen */
            break;
        request.start = request.walk_end;
    }
    return 0;
}

/*
 * Zero pages and guards hold nothing; pages that are still the file's are the file's. Whether a page is a file's the
 * kernel reads from its description of each, which no cache holds: memory without a file is not asked, and the pause is
 * shorter.
 */
static uint64_t not_wanted(enum backing backing)
{
    return IS_ZERO | (backing == NAMED_FILE ? IS_FILE : 0) | (ARENA->scan_knows_guards ? IS_GUARD : 0);
}

/*
 * A page that was given back and only read since is the kernel's page of zeros, which nobody marks as written: it
 * belongs to nobody alone, and counts as changed.
 */
static bool is_written(uint64_t bits)
{
    return (bits & BIT_SOFT_DIRTY) || ((bits & BIT_PRESENT) && !(bits & (BIT_ONE_HAS_IT | BIT_FILE)));
}

static long read_bits(uint64_t start, uint64_t end, struct question question)
{
    uint64_t *bits = (uint64_t *)table(SCRATCH_SCAN)->data;
    while (start < end) {
        uint64_t pages = (end - start) / PAGE_SIZE_BYTES;
        if (pages > 1 << 20)
            pages = 1 << 20;
        long got = RAW(SYS_pread64, ARENA->own_fds[OWN_PAGEMAP], bits, pages * 8, start / PAGE_SIZE_BYTES * 8);
        if (got <= 0)
            return got ? got : -EIO;
        for (long i = 0; i < got / 8; i++, start += PAGE_SIZE_BYTES) {
            bool written = is_written(bits[i]), swapped = bits[i] & BIT_SWAPPED;
            if ((bits[i] & BIT_GUARD) || (!swapped && !(bits[i] & BIT_PRESENT)))
                continue;
            if (swapped && question.backing != NO_FILE
                    ? !add_swapped(question, start, start + PAGE_SIZE_BYTES, written)
                    : !add(question, start, start + PAGE_SIZE_BYTES, bits[i] & BIT_FILE, written))
                return -ENOMEM;
        }
    }
    return 0;
}

long pagemap_populated(uint64_t start, uint64_t end, enum backing backing)
{
    struct question question = {.backing = backing};
    if (ARENA->tracking != TRACKING_SCAN)
        return read_bits(start, end, question);
    uint64_t without = not_wanted(backing);
    return scan((struct scan_request){.start = start, .end = end, .inverted = without, .mask = without}, question);
}

long pagemap_changed(uint64_t start, uint64_t end, enum backing backing)
{
    struct question question = {.backing = backing, .changed_too = true};
    if (ARENA->tracking != TRACKING_SCAN)
        return read_bits(start, end, question);
    uint64_t without = not_wanted(backing);
    return scan((struct scan_request){.flags = SCAN_PROTECT | SCAN_CHECK_WATCHED, .start = start, .end = end,
                                      .inverted = without, .mask = without}, question);
}

bool pagemap_scan_knows_guards(void)
{
    struct scan_request request = {.size = sizeof request, .start = ARENA_BASE, .end = ARENA_BASE + PAGE_SIZE_BYTES,
                                   .inverted = IS_GUARD, .mask = IS_GUARD, .any_mask = IS_PRESENT};
    return RAW(SYS_ioctl, ARENA->own_fds[OWN_PAGEMAP], PAGEMAP_SCAN_CALL, &request) >= 0;
}

/* Adds the runs of one category to a table; 0, or -errno. */
static long list(unsigned table_index, struct scan_request request)
{
    struct scan_run *answers = (struct scan_run *)table(SCRATCH_SCAN)->data;
    request.size = sizeof request;
    request.return_mask = request.mask;
    request.answers = (uint64_t)answers;
    request.answers_length = SCAN_ANSWERS;
    for (long got = SCAN_ANSWERS; got == SCAN_ANSWERS; request.start = request.walk_end) {
        got = RAW(SYS_ioctl, ARENA->own_fds[OWN_PAGEMAP], PAGEMAP_SCAN_CALL, &request);
        if (got < 0)
            return got;
        for (long i = 0; i < got; i++) {
            struct run *run = table_add(table_index, sizeof *run);
            if (!run)
                return -ENOMEM;
            *run = (struct run){answers[i].start, answers[i].end};
        }
    }
    return 0;
}

bool pagemap_guards(uint64_t start, uint64_t end)
{
    long error = list(SECTION_GUARDS, (struct scan_request){.start = start, .end = end, .mask = IS_GUARD});
    return !error ||
           fail_number(FAILURE_SYSTEM, "The guard pages of the program cannot be listed: error ", -error, ".");
}

bool pagemap_absent(uint64_t start, uint64_t end)
{
    return !list(SECTION_POPULATED,
                 (struct scan_request){.start = start, .end = end, .inverted = IS_PRESENT, .mask = IS_PRESENT});
}

/* The scan passes over a page table that the kernel has freed, since all its pages were written and then left it. */
bool pagemap_unprotected(uint64_t start, uint64_t end)
{
    if (list(SECTION_DIRTY, (struct scan_request){.flags = SCAN_PROTECT | SCAN_CHECK_WATCHED, .start = start,
                                                  .end = end, .mask = IS_WRITTEN}))
        return false;
    for (uint64_t page = start, bits; page < end; page = (page + TABLE_SPAN) & ~(TABLE_SPAN - 1))
        if (RAW(SYS_pread64, ARENA->own_fds[OWN_PAGEMAP], &bits, 8, page / PAGE_SIZE_BYTES * 8) != 8 ||
            !(bits & BIT_PROTECTED))
            return false;
    return true;
}

void soft_dirty_clear(void)
{
    long fd = RAW(SYS_openat, AT_FDCWD, "/proc/self/clear_refs", O_WRONLY | O_CLOEXEC, 0);
    if (fd < 0)
        return;
    RAW(SYS_write, fd, "4", 1);
    RAW(SYS_close, fd);
}

bool soft_dirty_works(void)
{
    long at = RAW(SYS_mmap, 0, PAGE_SIZE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at < 0)
        return false;
    *(volatile char *)at = 1;
    soft_dirty_clear();
    runs_clear();
    bool works = pagemap_changed((uint64_t)at, (uint64_t)at + PAGE_SIZE_BYTES, NO_FILE) == 0 &&
                 table(SECTION_DIRTY)->used == 0;
    *(volatile char *)at = 2;
    works = works && pagemap_changed((uint64_t)at, (uint64_t)at + PAGE_SIZE_BYTES, NO_FILE) == 0 &&
            table(SECTION_DIRTY)->used == sizeof(struct run);
    runs_clear();
    RAW(SYS_munmap, at, PAGE_SIZE_BYTES);
    return works;
}
