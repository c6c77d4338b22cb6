/*
 * Process 1 of the namespace loads this library, and calls it for a cut and for a restart of several processes. It is
 * everybody's ancestor, and has all rights in an ordinary user's namespace: so it may take their descriptors. What they
 * share is saved and made again by the code for one process, and no server has to understand any of it.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include "claims.h"
#include "common.h"
#include "end_restart.h"
#include "holdings.h"
#include "inputs.h"
#include "keep.h"
#include "keeper.h"
#include "landlock.h"
#include "made_queues.h"
#include "notes.h"
#include "plan.h"
#include "process_table.h"
#include "queues.h"
#include "restore.h"
#include "restore_captures.h"
#include "restore_numbers.h"
#include "restore_steps.h"
#include "shared_marks.h"
#include "slab.h"
#include "stopped.h"
#include "supervisor.h"
#include "syscalls.h"
#include "sysv.h"
#include "tree.h"
#include "waking.h"

#define EXPORTED __attribute__((visibility("default")))

static bool map_memory(const struct group_call *call)
{
    if (arena_stands)
        return COMMON->is_begun;
    if (arena_map() != 0)
        return false;
    struct writer socket = write_to(ARENA->socket_path, sizeof ARENA->socket_path);
    struct writer member = write_to(ARENA->member, sizeof ARENA->member);
    write_text(&socket, call->socket);
    write_text(&member, call->member);
    for (unsigned i = 0; i < sizeof ARENA->library - 1 && call->preload[i] && call->preload[i] != ':'; i++)
        ARENA->library[i] = call->preload[i];
    ARENA->in_group = 1;
    ARENA->entered_ns = clock_ns(1);
    hooks_note_owner(); /* any member may have done these */
    hooks_note_semaphore();
    return common_map(true);
}

static bool begin(const struct group_call *call)
{
    static bool is_begun;
    if (!is_begun && map_memory(call)) {
        raise_limit();
        is_begun = true;
    }
    return is_begun;
}

EXPORTED void jacket_group_supervise(struct group_call *call)
{
    if (map_memory(call))
        supervisor_start();
}

static void save_state(const struct group_call *call)
{
    struct group_state *state = table_add(SECTION_PROCESS, sizeof *state);
    state->process.cwd = string_add("/");
    state->first = call->first;
    state->status = call->status;
    struct writer last = write_to(state->last_pid, sizeof state->last_pid);
    if (read_whole(LAST_PID_FILE) > 0)
        write_text(&last, (const char *)table(SCRATCH_TEXT)->data);
}

/* The server names parents before their children. */
static uint32_t first_holder(int64_t copy)
{
    const struct holding *holding = TABLE_AT(SECTION_HOLDINGS, struct holding);
    while (holding->copy != copy)
        holding++;
    return holding->pid;
}

/* epoll hears of the signals of that process alone which has added the signalfd. */
static void leave_signals_to_members(void)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    struct watch *watches = TABLE_AT(SECTION_WATCHES, struct watch);
    uint64_t count = TABLE_COUNT_OF(SECTION_WATCHES, struct watch);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++)
        for (uint64_t k = 0; all[i].type == DESCRIPTOR_SIGNALFD && k < count; k++)
            if (watches[k].through == all[i].fd)
                watches[k].added_by = first_holder(watches[k].fd);
}

/* Who stands, or is to be woken, is told behind the slab's path. */
static const void *told(uint64_t size, uint64_t *count)
{
    uint64_t before = sizeof(struct prepare) + text_length(ARENA->slab_path) + 1;
    *count = (table(SCRATCH_CHANNEL)->used - before) / size;
    return table(SCRATCH_CHANNEL)->data + before;
}

static bool save_members(const struct group_call *call)
{
    uint64_t count;
    const struct standing_member *members = told(sizeof *members, &count);
    bool is_saved = tree_save(members, count, (uint32_t)call->first);
    COMMON->claiming_first = 0;
    for (uint64_t i = 0; is_saved && i < count; i++) {
        COMMON->claiming_first += members[i].has_claimed;
        is_saved = holdings_list(&members[i]);
    }
    return is_saved;
}

/* Under the lock: a cut that was given up has let the members go on. */
static bool claim_captures(void)
{
    const struct capture *captures = TABLE_AT(SECTION_CAPTURES, struct capture);
    bool is_claimed = true;
    keeper_lock();
    keep_from_here();
    for (uint64_t i = 0; is_claimed && i < TABLE_COUNT_OF(SECTION_CAPTURES, struct capture); i++)
        is_claimed = claim_file(captures[i].device, captures[i].inode);
    keeper_unlock();
    captures_tell();
    return is_claimed;
}

static bool save(const struct group_call *call)
{
    for (unsigned i = 0; i < SECTION_COUNT; i++)
        table_clear(i);
    save_state(call);
    COMMON->needs_cut = 0;
    if (!save_members(call) || !holdings_take() || !queues_adopt() || !descriptors_describe() ||
        !tree_save_terminals() || !captures_save() || !sysv_save())
        return false;
    leave_signals_to_members();
    marks_close();
    return claim_captures() && slab_open(ARENA->slab_path) && slab_write_head(ARENA->number, false);
}

static void answer_cut(const struct group_call *call)
{
    uint64_t slab_length, pages;
    if (!save(call) || !slab_write_pages(&slab_length, &pages))
        conversation_failed(ARENA->failure_code, ARENA->failure_text);
    else if (conversation_progress(FRAME_TENTATIVE, slab_length, pages))
        conversation_wait_resume(ARENA->number); /* the server reads files through our descriptors */
    RAW(SYS_munmap, SYSV_BASE, SYSV_BYTES);
    holdings_drop();
}

/* True when the cut goes on. */
static bool answer_waking(void)
{
    uint64_t count;
    const uint32_t *pids = told(sizeof *pids, &count);
    if (!wake_stopped(pids, count)) {
        conversation_failed(ARENA->failure_code, ARENA->failure_text);
        return false;
    }
    return conversation_progress(FRAME_STANDING, 0, 0) && conversation_next(FRAME_PREPARE);
}

/* The jacket's signal has come. */
EXPORTED void jacket_group_answer(struct group_call *call)
{
    if (!begin(call) || !conversation_look(&ARENA->asked, ARENA->slab_path, sizeof ARENA->slab_path))
        return;
    ARENA->number = ARENA->asked.number;
    ARENA->entered_ns = clock_ns(1);
    ARENA->failure_code = ARENA->failure_pid = 0;
    if (!(ARENA->asked.flags & PREPARE_WAKE) || answer_waking())
        answer_cut(call);
    held_stop_again();
}

/* The program was killed. If it can go on from a checkpoint, its queues and the like would only be in the way. */
EXPORTED void jacket_group_died(struct group_call *call)
{
    if (!begin(call) || !KEEPER->is_on)
        return;
    for (uint32_t i = 0; i < COMMON->sysv_count; i++)
        if (COMMON->sysv[i].use & SYSV_MADE)
            sysv_control(&COMMON->sysv[i], IPC_RMID, 0);
    for (uint32_t i = 0; i < COMMON->queue_count; i++)
        if (queue_open(&COMMON->queues[i]) >= 0)
            RAW(SYS_mq_unlink, COMMON->queues[i].name);
}

EXPORTED void jacket_group_reaped(struct group_call *call)
{
    if (map_memory(call))
        process_reaped(call->pid, call->value);
}

EXPORTED void jacket_group_signalling(struct group_call *call)
{
    if (map_memory(call))
        process_signalling(call->pid, call->value);
}

/* Programs remember the ids of children that have ended: new ones must not get them soon. */
static void restore_state(struct group_call *call)
{
    const struct group_state *state = PLAN_AT(SECTION_PROCESS, struct group_state);
    long fd = RAW(SYS_openat, AT_FDCWD, LAST_PID_FILE, O_WRONLY | O_CLOEXEC, 0);
    RAW(SYS_write, fd, state->last_pid, text_length(state->last_pid));
    RAW(SYS_close, fd);
    call->first = state->first;
    call->status = state->status;
}

/* Returns when all run. Of the caller's descriptors only those from JACKET_FD_FIRST to 31 above it stay open. */
EXPORTED void jacket_group_restart(struct group_call *call)
{
    uint64_t all = ~0ull, before;
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &all, &before, 8);
    if (!begin(call))
        RAW(SYS_exit_group, 77);
    inputs_survey(true);
    landlock_survey();
    restore_ask_for_plan();
    keep_if_begun();
    make_room_aside();
    COMMON->needs_cut = 1;
    sysv_enter();
    make_memfds();
    restore_descriptors();
    share_captures();
    sysv_make();
    tree_make();
    tree_await(STAGE_BUILT);
    finish_descriptors();
    sysv_finish();
    restore_state(call);
    if (!conversation_progress(FRAME_RESTORED, 0, 0) || !conversation_wait_resume(0))
        end_restart("the checkpoint server has exited", 0);
    own_fd_close(OWN_SOCKET);
    holdings_drop();
    plan_close();
    tree_pass(STAGE_BUILT);
    held_stop_again();
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &before, 0, 8);
}
