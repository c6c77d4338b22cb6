#define _GNU_SOURCE
#include "identity.h"
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include "common.h"
#include "spare.h"

enum { VERSION = 1, SECOND_NS = 1000000000 };

/* The table lies in the arena, behind the keeper's memory. Without a table there are zeros. */
#define PLACE ((uint8_t *)table(SCRATCH_BEFORE)->data + (4 << 20))

struct identity {
    uint64_t device, inode;
    int64_t changed_ns, born_ns;
};

struct translation {
    struct identity real, shown;
};

struct identities {
    uint32_t version, devices;
    uint64_t files;
    volatile uint64_t epoch;
    struct translation entries[]; /* the devices, and then the files by their real inode and device */
};

#define TABLE ((const struct identities *)PLACE)
#define TABLE_FILE "before/identities"

bool identity_has_table(void)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, TABLE_FILE);
    return RAW(SYS_access, path, 0) == 0;
}

void identity_map(void)
{
    char path[GROUP_PATH_BYTES];
    struct identities head = {0};
    struct stat file = {0};
    in_group_folder(path, TABLE_FILE);
    long fd = RAW_SPARE(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
    if (fd < 0)
        return;
    RAW(SYS_read, fd, &head, sizeof head);
    RAW(SYS_fstat, fd, &file);
    uint64_t bytes = sizeof head + (head.devices + head.files) * sizeof(struct translation);
    if (head.version == VERSION && bytes == (uint64_t)file.st_size)
        RAW(SYS_mmap, PLACE, bytes, PROT_READ, MAP_PRIVATE | MAP_FIXED, fd, 0);
    RAW(SYS_close, fd);
}

uint64_t identity_epoch(void)
{
    __atomic_signal_fence(__ATOMIC_SEQ_CST);
    return arena_stands ? TABLE->epoch : 0;
}

/* The first entry for this inode whose device is not lower, or NULL. */
static const struct translation *search(uint64_t inode, uint64_t device)
{
    const struct translation *files = TABLE->entries + TABLE->devices;
    uint64_t low = 0, count = TABLE->files;
    for (uint64_t high = count; low < high;) {
        uint64_t middle = (low + high) / 2;
        const struct identity *real = &files[middle].real;
        if (real->inode < inode || (real->inode == inode && real->device < device))
            low = middle + 1;
        else
            high = middle;
    }
    return low < count && files[low].real.inode == inode ? &files[low] : 0;
}

static struct identity translate(struct identity real)
{
    const struct translation *file = search(real.inode, real.device);
    if (file && file->real.device == real.device)
        return (struct identity){file->shown.device, file->shown.inode,
                                 real.changed_ns == file->real.changed_ns ? file->shown.changed_ns : real.changed_ns,
                                 real.born_ns == file->real.born_ns ? file->shown.born_ns : real.born_ns};
    for (uint32_t i = 0; i < TABLE->devices; i++)
        if (TABLE->entries[i].real.device == real.device) {
            real.device = TABLE->entries[i].shown.device;
            break;
        }
    return real;
}

void identity_stat(struct stat *file)
{
    if (!identity_is_needed())
        return;
    int64_t changed_ns = file->st_ctim.tv_sec * SECOND_NS + file->st_ctim.tv_nsec;
    struct identity shown = translate((struct identity){file->st_dev, file->st_ino, changed_ns, 0});
    file->st_dev = shown.device;
    file->st_ino = shown.inode;
    file->st_ctim = (struct timespec){shown.changed_ns / SECOND_NS, shown.changed_ns % SECOND_NS};
}

static int64_t nanoseconds_of(struct statx_timestamp time)
{
    return time.tv_sec * SECOND_NS + time.tv_nsec;
}

static struct statx_timestamp timestamp_of(int64_t ns)
{
    return (struct statx_timestamp){.tv_sec = ns / SECOND_NS, .tv_nsec = (uint32_t)(ns % SECOND_NS)};
}

void identity_statx(struct statx *file)
{
    if (!identity_is_needed())
        return;
    struct identity real = {makedev(file->stx_dev_major, file->stx_dev_minor), file->stx_ino,
                            nanoseconds_of(file->stx_ctime), nanoseconds_of(file->stx_btime)};
    struct identity shown = translate(real);
    file->stx_dev_major = major(shown.device);
    file->stx_dev_minor = minor(shown.device);
    file->stx_ino = shown.inode;
    file->stx_ctime = timestamp_of(shown.changed_ns);
    file->stx_btime = timestamp_of(shown.born_ns);
    if (shown.born_ns != real.born_ns) /* only one of the two file systems may keep it */
        file->stx_mask = shown.born_ns ? file->stx_mask | STATX_BTIME : file->stx_mask & ~STATX_BTIME;
}

/* An entry has no device, and the C library may have read it before the restart. So its file is looked up. */
void identity_entry(int directory, struct dirent64 *entry)
{
    struct stat file = {0};
    if (!identity_is_needed() || !search(entry->d_ino, 0) ||
        RAW(SYS_newfstatat, directory, entry->d_name, &file, AT_SYMLINK_NOFOLLOW) < 0)
        return;
    identity_stat(&file);
    entry->d_ino = file.st_ino;
}

void identity_entries(int directory, void *entries, long bytes)
{
    for (long at = 0; at < bytes;) {
        struct dirent64 *entry = (struct dirent64 *)((char *)entries + at);
        identity_entry(directory, entry);
        at += entry->d_reclen;
    }
}

long identity_syscall(long number, long a, long b, long c, long d, long e)
{
    for (;;) {
        uint64_t epoch = identity_epoch();
        long result = RAW(number, a, b, c, d, e);
        if (result < 0)
            return result;
        if (number == SYS_getdents64)
            identity_entries((int)a, (void *)b, result);
        else if (number == SYS_statx)
            identity_statx((struct statx *)e);
        else
            identity_stat((struct stat *)(number == SYS_newfstatat ? c : b));
        if (number == SYS_getdents64 || epoch == identity_epoch())
            return result;
    }
}
