/*
 * A restart. The same binary was started in the same way, so the kernel has made stack, heap, and name as they were;
 * the rest of its memory goes, and what the plan says comes. All of this runs on the arena's stack, in the jacket's
 * text. Until the pages are loaded, no static variable and no constant table of pointers may be used.
 */
#define _GNU_SOURCE
#include "restore.h"
#include <fcntl.h>
#include <signal.h>
#include "arena.h"
#include "common.h"
#include "conversation.h"
#include "end_restart.h"
#include "keep.h"
#include "maps.h"
#include "plan.h"
#include "preload.h"
#include "removed_folders.h"
#include "restore_captures.h"
#include "restore_numbers.h"
#include "restore_steps.h"
#include "start.h"
#include "syscalls.h"
#include "text.h"
#include "threads.h"
#include "tracking.h"
#include "traps.h"

#define RSEQ_SIGNATURE 0x53053053

__attribute__((naked)) void signal_return(void)
{
    __asm__("mov $15, %eax\n syscall");
}

/* The C library has given the kernel a place in its memory that is written at every preemption: take it back. */
static void end_rseq(void)
{
    uint64_t thread_pointer;
    RAW(SYS_arch_prctl, 0x1003, &thread_pointer);
    if (ARENA->rseq_length)
        RAW(SYS_rseq, thread_pointer + (uint64_t)ARENA->rseq_offset, ARENA->rseq_length, 1, RSEQ_SIGNATURE);
}

static void check_places(const struct process_state *state)
{
    if (plan_octets(SECTION_PROCESS) < sizeof *state)
        end_restart("the plan was made by another version of the jacket", 0);
    if (ARENA->start_brk != state->start_brk)
        end_restart("the heap begins elsewhere: another program, or addresses were randomised", ARENA->start_brk);
    if ((uint32_t)RAW(SYS_getpid) != state->pid)
        end_restart("the process has another id", (uint64_t)RAW(SYS_getpid));
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    uint64_t count = PLAN_COUNT(SECTION_REGIONS, struct region), text = 0;
    for (uint64_t i = 0; i < count && !text; i++)
        if (saved[i].kind & REGION_JACKET)
            text = saved[i].start;
    if (text != ARENA->jacket_text)
        end_restart("the jacket lies elsewhere: the relocator was not loaded", text);
}

/* What the new process was told about itself, and what the checkpoint knew, become one. */
static void take_over_arena(const struct process_state *state)
{
    ARENA->generation = state->generation + 1;
    ARENA->is_first = state->is_first;
    ARENA->rseq_length = state->rseq_length;
    ARENA->rseq_offset = state->rseq_offset;
    ARENA->last_number = 0;
    ARENA->must_be_full = 0;
    ARENA->number = ((const struct slab_head *)PLAN_BASE)->number;
    ARENA->slots = (uint32_t)PLAN_COUNT(SECTION_THREADS, struct thread);
}

static void watch_again(void)
{
    if (!tracking_start())
        end_restart("changes of pages cannot be watched", 0);
    table_clear(SECTION_STRINGS);
    if (!maps_read(SCRATCH_REGIONS, ARENA->start_brk))
        end_restart("the memory map cannot be read", 0);
    tracking_begin_again();
}

static void enter_cwd(const struct process_state *state)
{
    const char *path = plan_string(state->cwd);
    long removed = state->cwd_removed ? open_removed(path, state->cwd_removed, O_PATH) : -1;
    if ((state->cwd_removed ? RAW(SYS_fchdir, removed) : RAW(SYS_chdir, path)) < 0)
        end_restart("the program's directory is not there any more", 0);
    RAW(SYS_close, removed);
}

static void rebuild(void)
{
    const struct process_state *state = PLAN_AT(SECTION_PROCESS, struct process_state);
    uint64_t all = ~0ull;
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &all, 0, 8);
    ARENA->in_group = state->in_group;
    check_places(state);
    end_rseq();
    make_room_aside();
    restore_clear_memory(state);
    make_memfds();
    restore_map_memory(state);
    restore_load_pages(state);
    jacket_environment_moved(ARENA->socket_path, ARENA->library);
    restore_protect_memory(state);
    enter_cwd(state);
    if (state->in_group) {
        common_meet(STAGE_LOADED);
        restore_numbers();
    } else {
        restore_descriptors();
        finish_descriptors();
    }
    start_restore();
    take_over_arena(state);
    process_restore(state);
    restore_attributes();
    watch_again();
    restore_fill_vdso_data(state);
    keep_if_begun();
    traps_restore();
    restore_make_threads(state);
    ARENA->on = 1;
    bool waits = !state->in_group && (((const struct slab_head *)PLAN_BASE)->flags & PLAN_WAITS);
    if (!conversation_progress(FRAME_RESTORED, 0, 0) || (waits && !conversation_wait_resume(0)))
        end_restart("the checkpoint server has exited", 0);
    if (state->in_group) {
        common_meet(STAGE_BUILT);
        finish_numbers();
    }
    while (((const struct slab_head *)PLAN_BASE)->flags & PLAN_TRIAL)
        RAW(SYS_pause);
    traps_require_supervisor();
    restore_go_on();
}

void restore_ask_for_plan(void)
{
    uint32_t answer = conversation_connect(MODE_RESTORE);
    if (answer != FRAME_RESTORE)
        end_restart(answer == FRAME_REFUSED ? (const char *)table(SCRATCH_CHANNEL)->data
                                            : "the checkpoint server does not answer", 0);
    plan_open((const char *)table(SCRATCH_CHANNEL)->data);
}

void restore(void)
{
    restore_ask_for_plan();
    on_arena_stack(rebuild);
    for (;;)
        RAW(SYS_exit_group, 77);
}
