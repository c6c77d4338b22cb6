#define _GNU_SOURCE
#include "common.h"
#include <fcntl.h>
#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include "syscalls.h"
#include "tcp_lookup.h"
#include "write_log.h"

#define PART_BYTES (4ull << 20) /* of each of the two; only what is touched takes memory */
_Static_assert(sizeof(struct common) <= WRITE_LOG_OFFSET, "what is common is larger than its place");
_Static_assert(WRITE_LOG_OFFSET + sizeof(struct write_log) <= PART_BYTES, "the write log is larger than its place");

struct writer in_group_folder(char *to, const char *name)
{
    struct writer writer = write_to(to, GROUP_PATH_BYTES);
    write_text(&writer, ARENA->socket_path);
    while (writer.at > to && writer.at[-1] != '/')
        writer.at--;
    write_text(&writer, name);
    return writer;
}

void common_name(char *to, uint64_t device, uint64_t inode)
{
    struct writer writer = in_group_folder(to, COMMON_FOLDER);
    write_number(&writer, device, 10);
    write_text(&writer, "-");
    write_number(&writer, inode, 10);
}

static bool map_part(unsigned index, long fd, uint64_t offset)
{
    void *at = table(index)->data;
    return RAW(SYS_mmap, at, PART_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, fd, offset) == (long)at;
}

uint64_t pid_namespace(void)
{
    struct stat file;
    return RAW(SYS_stat, "/proc/self/ns/pid", &file) == 0 ? file.st_ino : 0;
}

static void note_what_was_given(void)
{
    struct stat file;
    for (int fd = 0; fd < 3; fd++) {
        if (RAW(SYS_fstat, fd, &file) < 0)
            continue;
        COMMON->stdio_device[fd] = file.st_dev;
        COMMON->stdio_inode[fd] = file.st_ino;
    }
    RAW(SYS_sched_getaffinity, 0, sizeof COMMON->processors, COMMON->processors);
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, COMMON_FOLDER OWN_NETWORK_FILE);
    COMMON->has_own_network = RAW(SYS_access, path, 0) == 0;
    COMMON->pid_namespace = pid_namespace();
    WRITE_LOG->version = WRITE_LOG_VERSION;
    COMMON->is_begun = 1;
}

bool common_map(bool may_begin)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, COMMON_FOLDER "state");
    long fd = RAW(SYS_openat, AT_FDCWD, path, O_RDWR | O_CLOEXEC | (may_begin ? O_CREAT : 0), 0600);
    if (fd < 0)
        return false;
    bool is_mapped = (!may_begin || RAW(SYS_ftruncate, fd, 2 * PART_BYTES) == 0) && map_part(SCRATCH_COMMON, fd, 0) &&
                     map_part(SCRATCH_BEFORE, fd, PART_BYTES);
    RAW(SYS_close, fd);
    if (is_mapped && may_begin && !COMMON->is_begun)
        note_what_was_given();
    return is_mapped;
}

bool common_wait(volatile uint32_t *word, uint32_t value, uint64_t wait_ns)
{
    struct kernel_timespec wait = {(int64_t)(wait_ns / 1000000000ull), (int64_t)(wait_ns % 1000000000ull)};
    return RAW(SYS_futex, word, FUTEX_WAIT, value, wait_ns ? &wait : 0, 0, 0) == -ETIMEDOUT;
}

void common_wake(volatile uint32_t *word)
{
    RAW(SYS_futex, word, FUTEX_WAKE, 0x7fffffff, 0, 0, 0);
}

void common_meet(enum stage stage)
{
    __atomic_fetch_add(&COMMON->arrived[stage], 1, __ATOMIC_SEQ_CST);
    common_wake(&COMMON->arrived[stage]);
    for (uint32_t passed; (passed = COMMON->stages_passed) <= stage;)
        common_wait(&COMMON->stages_passed, passed, 0);
}

bool has_ended(uint32_t id)
{
    char path[48], text[96] = "";
    numbered_path(path, sizeof path, "/proc/", id, "/stat");
    long fd = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
    if (fd < 0)
        return RAW(SYS_kill, id, 0) == -ESRCH;
    RAW(SYS_read, fd, text, sizeof text - 1);
    RAW(SYS_close, fd);
    return *stat_field(text, 3) == 'Z';
}
