/*
 * A checkpoint. The first thread that the signal strikes leads: it looks whether the server has sent a PREPARE, stops
 * the others, reads what the kernel holds, tells STOPPED, copies the changed pages, tells TENTATIVE, and lets all go
 * on. All that the program sees is a signal handler that has run; what its threads are lies in the frames of that
 * handler.
 */
#define _GNU_SOURCE
#include "checkpoint.h"
#include <sys/ucontext.h>
#include "advice.h"
#include "arena.h"
#include "ccr_guard.h"
#include "claims.h"
#include "common.h"
#include "conversation.h"
#include "descriptors.h"
#include "file_marks.h"
#include "interruption.h"
#include "keep.h"
#include "mapped.h"
#include "maps.h"
#include "numbers.h"
#include "outside.h"
#include "presence.h"
#include "process.h"
#include "shared_marks.h"
#include "signals.h"
#include "slab.h"
#include "spare.h"
#include "start.h"
#include "stopped.h"
#include "process_table.h"
#include "syscalls.h"
#include "sysv_undo.h"
#include "text.h"
#include "threads.h"
#include "tracking.h"
#include "traps.h"

static struct prepare *asked(void)
{
    return &ARENA->asked;
}

static bool read_kernel_state(bool full)
{
    table_clear(SECTION_STRINGS);
    string_add("");
    return process_save() && (ARENA->in_group ? numbers_save() : descriptors_save()) &&
           maps_read(SECTION_REGIONS, ARENA->start_brk) && advice_save(full) && captures_save() &&
           mapped_locks_save() && claim_memory();
}

/* True when the checkpoint is tentative. */
static bool take(void)
{
    bool full = (asked()->flags & PREPARE_FULL) || ARENA->must_be_full || ARENA->tracking == TRACKING_WHOLE;
    if (!read_kernel_state(full))
        return false;
    file_marks_report();
    mapped_let_go();
    if (!ARENA->in_group) /* else process 1 has */
        keep_from_here();
    captures_tell();
    ccr_guard_saved();
    process_enter();
    outside_saved();
    ARENA->must_be_full = 1; /* from here on the marks of changed pages are used up */
    if (!tracking_scan(full))
        return false;
    uint64_t slab_length, dirty_pages;
    if (!slab_open(ARENA->slab_path) || !slab_write_head(asked()->number, full))
        return false;
    conversation_progress(FRAME_STOPPED, ARENA->slab_pages_offset, 0);
    if (!slab_write_pages(&slab_length, &dirty_pages))
        return false;
    if (conversation_progress(FRAME_TENTATIVE, slab_length, dirty_pages)) {
        ARENA->last_number = asked()->number;
        ARENA->must_be_full = 0;
    }
    return true;
}

static bool is_outside_vdso(void)
{
    if (!threads_in_vdso())
        return true;
    return held_as(ARENA_OWNER) ? fail(FAILURE_UNSUPPORTED, "It was stopped while it read the clock (in the vDSO), "
                                                            "where it cannot be saved: resume it (kill -CONT).")
                                : fail(FAILURE_IN_VDSO, "A thread was inside the vDSO: try again.");
}

static bool stand_still(void)
{
    return process_may_be_saved() && is_outside_vdso() && threads_stop(asked()->stop_timeout_ms) &&
           threads_may_be_saved() && is_outside_vdso();
}

static bool track_from_now(void)
{
    if (!ARENA->tracking)
        tracking_probe(ARENA->tracks_whole);
    if (ARENA->own_fds[OWN_PAGEMAP] >= 0 || tracking_start())
        return true;
    own_fd_close(OWN_PAGEMAP);
    return fail(FAILURE_UNSUPPORTED, "The program may not read its own pages (PR_SET_DUMPABLE), or has no free "
                                     "descriptors from 1000 on (ulimit -n).");
}

/* One of several: nothing is looked at before all stand, and nobody goes on before all have looked. */
static void lead_in_cut(void)
{
    if (!track_from_now()) {
        conversation_failed(ARENA->failure_code, ARENA->failure_text);
        return;
    }
    marks_tell();
    if (conversation_stand()) {
        if (!take())
            conversation_failed(ARENA->failure_code, ARENA->failure_text);
        conversation_wait_resume(asked()->number);
    }
    while (COMMON->is_holding) /* until then a file that the program closes would stay open, locked and watched */
        common_wait(&COMMON->is_holding, 1, 0);
    held_stop_again();
}

static void lead_alone(void)
{
    if ((asked()->flags & PREPARE_DOOR) && !conversation_stand())
        return;
    if (!take()) {
        conversation_failed(ARENA->failure_code, ARENA->failure_text);
        return;
    }
    /* Files are copied by the server meanwhile: as long as that lasts, nothing may be written to them. */
    bool files = table(SECTION_CAPTURES)->used != 0;
    if (files || (asked()->flags & PREPARE_GROUP))
        conversation_wait_resume(asked()->number);
}

/* Runs on the arena's stack while all stand. */
static void lead(void)
{
    ARENA->in_group = (asked()->flags & PREPARE_STAND) != 0;
    if ((ARENA->in_group && !start_may_be_saved()) || !stand_still()) {
        conversation_failed(ARENA->failure_code, ARENA->failure_text);
        return;
    }
    struct rlimit limit = spare_begin();
    ARENA->descriptor_limit = limit.rlim_cur;
    if (ARENA->in_group)
        lead_in_cut();
    else
        lead_alone();
    spare_end(limit);
}

static void look(void)
{
    ARENA->leader_has_prepare = conversation_look(asked(), ARENA->slab_path, sizeof ARENA->slab_path);
}

enum found {
    FOUND_NOTHING,
    HAS_LED,
    BUILT_ANEW, /* in the restarted process, where nothing is held and nobody is to be let go */
};

static enum found lead_if_asked(uint64_t interrupted)
{
    ARENA->entered_ns = clock_ns(1);
    on_arena_stack(look);
    if (!ARENA->leader_has_prepare)
        return FOUND_NOTHING;
    ARENA->number = asked()->number;
    ARENA->failure_code = 0;
    ARENA->slots = 0;
    signals_begin();
    struct thread *self = thread_describe(interrupted);
    threads_begin_standing();
    __atomic_store_n(&ARENA->leading, LEADING_STANDS, __ATOMIC_SEQ_CST);
    futex_wake_all(&ARENA->leading);
    if (context_save(&self->context) != 0)
        return BUILT_ANEW;
    on_arena_stack(lead);
    threads_let_go();
    return HAS_LED;
}

static void enter(uint64_t interrupted)
{
    for (;;) {
        uint32_t round = ARENA->standing.round, leading = LEADING_NOBODY;
        if (round_stands(round)) {
            thread_park(round, interrupted);
            return;
        }
        if (__atomic_compare_exchange_n(&ARENA->leading, &leading, LEADING_LOOKS, false, __ATOMIC_SEQ_CST,
                                        __ATOMIC_SEQ_CST)) {
            enum found found = lead_if_asked(interrupted);
            if (found == BUILT_ANEW)
                return;
            __atomic_store_n(&ARENA->leading, LEADING_NOBODY, __ATOMIC_SEQ_CST);
            futex_wake_all(&ARENA->leading);
            if (found == FOUND_NOTHING)
                return;
            /* The next PREPARE may have come while all stood, and its signal have struck a thread that only parked. */
            continue;
        }
        /* The one who looks may find nothing, and what this signal announced may have come later: look again then. */
        futex_wait(&ARENA->leading, leading, 1000000);
    }
}

void jacket_handler(int signal, siginfo_t *info, void *context)
{
    (void)signal, (void)info;
    if (!arena_stands)
        return;
    ARENA->generation++;
    traps_hide_interruption(context);
    if (!ARENA_OWNER) /* a child that no hook has seen yet */
        jacket_in_child();
    if (!ARENA->on || ARENA_OWNER != RAW(SYS_getpid)) /* a child of vfork runs in its parent's arena */
        return;
    const greg_t *registers = ((ucontext_t *)context)->uc_mcontext.gregs;
    if (undo_puts_off(registers[REG_RAX]))
        return;
    do {
        signals_note_mask(((ucontext_t *)context)->uc_sigmask.__val[0]);
        enter((uint64_t)registers[REG_RIP]);
    } while (held_waits());
    interruption_pass_on(context);
}
