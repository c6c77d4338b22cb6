#define _GNU_SOURCE
#include "file_access.h"
#include <fcntl.h>
#include <sys/mman.h>
#include "change.h"
#include "keeper.h"
#include "names.h"
#include "presence.h"
#include "syscalls.h"
#include "writes.h"

static bool hides_mappings;

static uint32_t file_count(void)
{
    uint32_t count = jacket_is_on() ? WRITE_LOG->file_count : 0;
    return count < TRACKED_FILES_MAX ? count : TRACKED_FILES_MAX;
}

/* Null unless a shared mapping of this descriptor could change a tracked file. */
static struct tracked_file *mappable_file_of(int descriptor)
{
    struct tracked_file *file = writes_file_of(descriptor);
    return file && (RAW(SYS_fcntl, descriptor, F_GETFL) & O_ACCMODE) == O_RDWR ? file : 0;
}

static bool note_hidden(uint32_t descriptor, void *unused)
{
    (void)unused;
    struct tracked_file *file = mappable_file_of((int)descriptor);
    if (file)
        file->may_be_mapped = 1;
    return true;
}

/* The log must never count more than the kernel: O_PATH causes no event, and a checkpoint takes the events away. */
void file_access_opened(int descriptor, uint64_t generation)
{
    struct tracked_file *file = writes_file_of(descriptor);
    if (!file || (RAW(SYS_fcntl, descriptor, F_GETFL) & O_PATH))
        return;
    struct change change = change_begin();
    if (change.is_held && generation == jacket_generation()) {
        keeper_lock();
        writes_count_process(file->openers, &file->opener_count, OPENERS_MAX);
        keeper_unlock();
    }
    if (hides_mappings)
        note_hidden((uint32_t)descriptor, 0);
    change_end(&change);
}

void file_access_mapped(int descriptor)
{
    struct tracked_file *file = mappable_file_of(descriptor);
    if (file)
        file->is_incomplete = 1;
}

void file_access_remapped(void)
{
    for (uint32_t i = 0; i < file_count(); i++)
        WRITE_LOG->files[i].mappings_reported = UINT32_MAX / 2;
}

void file_access_report(void)
{
    if (hides_mappings && file_count() && !each_number_in("/proc/self/fd", note_hidden, 0))
        for (uint32_t i = 0; i < file_count(); i++)
            WRITE_LOG->files[i].may_be_mapped = 1;
}

void file_access_hide_mappings(void)
{
    if (hides_mappings)
        return;
    struct change change = change_begin();
    hides_mappings = true;
    file_access_remapped();
    file_access_report();
    change_end(&change);
}

void file_access_hide_all(void)
{
    file_access_hide_mappings();
    writes_bypassed_everywhere();
}

bool file_access_hides_mappings(void)
{
    return hides_mappings;
}

void file_access_before_call(int number, const long *arguments)
{
    long flags = arguments[3];
    writes_before_call(number, arguments);
    if (number == SYS_mremap || (number == SYS_mmap && (flags & MAP_SHARED) && !(flags & MAP_ANONYMOUS)))
        file_access_hide_mappings();
}
