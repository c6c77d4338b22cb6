#define _GNU_SOURCE
#include "hints.h"
#include <sys/mman.h>
#include "syscalls.h"

#define HINTS_MOST 256

static struct hint {
    uint64_t start, length;
    int advice;
} hints[HINTS_MOST];
static uint64_t noted;

void hints_note(uint64_t start, uint64_t length, int advice)
{
    if (advice <= MADV_SEQUENTIAL || (advice >= MADV_MERGEABLE && advice <= MADV_DODUMP))
        hints[__atomic_fetch_add(&noted, 1, __ATOMIC_SEQ_CST) % HINTS_MOST] = (struct hint){start, length, advice};
}

void hints_forget(uint64_t start, uint64_t length)
{
    for (uint64_t i = 0; i < noted && i < HINTS_MOST; i++)
        if (hints[i].length && hints[i].start >= start && hints[i].start + hints[i].length <= start + length)
            hints[i].length = 0;
}

void hints_repeat(void)
{
    for (uint64_t i = noted < HINTS_MOST ? 0 : noted - HINTS_MOST; i < noted; i++)
        RAW(SYS_madvise, hints[i % HINTS_MOST].start, hints[i % HINTS_MOST].length, hints[i % HINTS_MOST].advice);
}
