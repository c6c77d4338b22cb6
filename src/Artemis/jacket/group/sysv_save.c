#define _GNU_SOURCE
#include <fcntl.h>
#include <sched.h>
#include <sys/wait.h>
#include "helper.h"
#include "keeper.h"
#include "plan.h"
#include "syscalls.h"
#include "sysv.h"
#include "tree.h"

/* The limits of a new IPC namespace. */
#define MESSAGE_BYTES 8192
#define QUEUE_BYTES 16384

static const char used_outside[] = " together with a process outside the group: start that one inside.";

static bool refuse(const struct saved_sysv *saved, const char *why)
{
    static const char *const kinds[] = {"The program uses the System V shared memory ",
                                        "The program uses the System V semaphores ",
                                        "The program uses the System V message queue "};
    ARENA->failure_pid = saved->object.pid;
    return fail_number(FAILURE_UNSUPPORTED, kinds[saved->object.kind], saved->object.id, why);
}

static bool may_choose_ids;

static void try_to_choose(uint64_t kind)
{
    may_choose_ids = RAW(SYS_openat, AT_FDCWD, next_id_file((enum sysv_kind)kind), O_WRONLY, 0) >= 0;
}

static bool could_be_made(const struct saved_sysv *saved)
{
    long helper = may_choose_ids ? 0 : helper_start(CLONE_VM | CLONE_NEWIPC, ARENA->stack + ARENA_STACK_BYTES,
                                                    try_to_choose, saved->object.kind, 0);
    if (helper > 0)
        RAW(SYS_wait4, helper, 0, __WALL, 0);
    return may_choose_ids || refuse(saved, ", and a restart could not choose that id: use Linux 5.19 or later.");
}

/* To SCRATCH_SORT: the id of each attachment, which stands before the name in a line of the memory map. */
static void list_attachments(void)
{
    const struct relative *one = TABLE_AT(SECTION_TREE, struct relative);
    char path[48];
    table_clear(SCRATCH_SORT);
    for (uint64_t left = TABLE_COUNT_OF(SECTION_TREE, struct relative); left; left--, one++) {
        numbered_path(path, sizeof path, "/proc/", one->pid, "/maps");
        const char *name = read_whole(path) > 0 ? (const char *)table(SCRATCH_TEXT)->data : "";
        for (; (name = text_find(name, " /SYSV")) != 0; name++) {
            const char *id = name;
            while (*id == ' ' || id[-1] != ' ')
                id--;
            *(uint64_t *)table_add(SCRATCH_SORT, sizeof(uint64_t)) = read_number(&id, 10);
        }
    }
}

/* To read a page that nobody has touched would make it. But mincore does not tell those from pages in swap. */
static void add_pages(uint64_t start, uint64_t pages)
{
    struct shm_info all;
    uint8_t *resident = table(SCRATCH_SCAN)->data;
    bool is_told = RAW(SYS_mincore, start, pages * PAGE_SIZE_BYTES, resident) == 0 &&
                   RAW(SYS_shmctl, 0, SHM_INFO, &all) >= 0 && !all.shm_swp;
    for (uint64_t page = 0; page < pages; page++) {
        struct run run = {.start = start + page * PAGE_SIZE_BYTES};
        while (page < pages && (!is_told || (resident[page] & 1)))
            page++;
        run.end = start + page * PAGE_SIZE_BYTES;
        if (run.start == run.end)
            continue;
        *(struct run *)table_add(SECTION_POPULATED, sizeof run) = run;
        *(struct run *)table_add(SECTION_DIRTY, sizeof run) = run;
    }
}

/* The members' maps are read only if somebody has attached or detached it since this process did, at the last cut. */
static bool is_attached_outside(const struct saved_sysv *saved, bool *is_listed)
{
    static struct {
        int64_t id;
        uint64_t count;
    } inside[SYSV_MOST];
    uint64_t place = TABLE_COUNT_OF(SECTION_SYSV, struct saved_sysv) - 1, count = 0;
    if (saved->memory.shm_lpid == 1 && inside[place].id == saved->object.id &&
        inside[place].count == saved->memory.shm_nattch)
        return false;
    if (!*is_listed)
        list_attachments();
    *is_listed = true;
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SCRATCH_SORT, int64_t); i++)
        count += TABLE_AT(SCRATCH_SORT, int64_t)[i] == saved->object.id;
    inside[place].id = saved->object.id;
    inside[place].count = count;
    return saved->memory.shm_nattch > count;
}

static bool save_memory(struct saved_sysv *saved, uint64_t *next, bool *is_listed)
{
    uint64_t pages = (saved->memory.shm_segsz + PAGE_SIZE_BYTES - 1) / PAGE_SIZE_BYTES;
    if (is_attached_outside(saved, is_listed))
        return refuse(saved, used_outside);
    saved->at = *next;
    *next += pages * PAGE_SIZE_BYTES;
    if (saved->object.use & SYSV_HUGE)
        return refuse(saved, " in huge pages (SHM_HUGETLB), which cannot be saved.");
    if (*next > SYSV_BASE + SYSV_BYTES || RAW(SYS_shmat, saved->object.id, saved->at, 0) < 0)
        return refuse(saved, ", which may not be attached, or makes more than 256 GiB of such memory.");
    struct region region = {.start = saved->at, .end = *next, .protection = 1,
                            .kind = REGION_SHARED | REGION_ANONYMOUS};
    *(struct region *)table_add(SECTION_REGIONS, sizeof region) = region;
    add_pages(saved->at, pages);
    return true;
}

static void save_undos(struct saved_sysv *saved)
{
    saved->undos_at = table(SECTION_CHANNELS)->used;
    for (struct undo *one = COMMON->undos; one < COMMON->undos + COMMON->undo_count; one++) {
        if (one->id != saved->object.id || !one->pid || !one->amount)
            continue;
        if (has_ended(one->pid)) {
            one->pid = 0;
            continue;
        }
        *(struct undo *)table_add(SECTION_CHANNELS, sizeof *one) = *one;
        saved->undo_count++;
    }
}

static bool save_semaphores(struct saved_sysv *saved)
{
    bool is_ours = !saved->semaphores.sem_otime;
    for (uint64_t i = 0; !is_ours && i < saved->semaphores.sem_nsems; i++)
        is_ours = RAW(SYS_semctl, saved->object.id, i, GETPID, 0) > 0;
    if (!is_ours)
        return refuse(saved, used_outside);
    void *values = table_add(SECTION_CHANNELS, (saved->semaphores.sem_nsems * sizeof(uint16_t) + 7) & ~7ull);
    save_undos(saved);
    return values && (sysv_control(&saved->object, GETALL, values) == 0 || refuse(saved, ", which may not be read."));
}

/* A process outside has the id 0 here. */
static bool save_queue(const struct saved_sysv *saved)
{
    const struct msqid_ds *queue = &saved->queue;
    struct saved_message *message = TABLE_AT(SCRATCH_CHANNEL, struct saved_message);
    if ((queue->msg_stime && !queue->msg_lspid) || (queue->msg_rtime && !queue->msg_lrpid))
        return refuse(saved, used_outside);
    for (uint64_t i = 0; i < queue->msg_qnum; i++) {
        long length = RAW(SYS_msgrcv, saved->object.id, &message->type, MESSAGE_BYTES, i, MSG_COPY | IPC_NOWAIT);
        if (length < 0 || queue->msg_cbytes > QUEUE_BYTES)
            return refuse(saved, ", which holds more than 16 KiB, or a message of more than 8: read it first.");
        message->length = (uint64_t)length;
        void *room = table_add(SECTION_CHANNELS, sizeof *message + ((message->length + 7) & ~7ull));
        if (!room)
            return false;
        copy_octets(room, message, sizeof *message + message->length);
    }
    return true;
}

bool sysv_save(void)
{
    uint64_t next = SYSV_BASE;
    bool is_listed = false;
    keeper_lock();
    sysv_forget_removed();
    keeper_unlock();
    if (COMMON->has_more_sysv)
        return fail_number(FAILURE_UNSUPPORTED, "The program has had more than ", SYSV_MOST,
                           " System V objects, or semaphores to undo.");
    for (uint32_t i = 0; i < COMMON->sysv_count; i++) {
        struct saved_sysv *saved = table_add(SECTION_SYSV, sizeof *saved);
        saved->object = COMMON->sysv[i];
        saved->at = table(SECTION_CHANNELS)->used;
        if (!(saved->object.use & SYSV_MADE) || sysv_control(&saved->object, IPC_STAT, &saved->rights) < 0)
            return refuse(saved, ", made outside the group or by an earlier run: let the group make it (ipcrm).");
        enum sysv_kind kind = saved->object.kind;
        if (!could_be_made(saved) || !(kind == SYSV_MEMORY ? save_memory(saved, &next, &is_listed)
                                       : kind == SYSV_QUEUE ? save_queue(saved) : save_semaphores(saved)))
            return false;
    }
    return true;
}
