#define _GNU_SOURCE
#include "presence.h"
#include "arena.h"
#include "conversation.h"
#include "notes.h"
#include "slab.h"
#include "syscalls.h"
#include "sysv_undo.h"

uint64_t jacket_generation(void)
{
    return arena_stands ? ARENA->generation : 0;
}

bool jacket_is_on(void)
{
    return arena_stands && ARENA->on;
}

bool jacket_owns_fd(int fd)
{
    return arena_stands && fd >= JACKET_FD_FIRST && own_fd_is(fd);
}

bool jacket_is_first(void)
{
    return jacket_is_on() && ARENA->is_first && ARENA_OWNER == RAW(SYS_getpid);
}

int jacket_highest_fd(void)
{
    int highest = 0;
    for (unsigned i = 0; i < OWN_FD_COUNT; i++)
        if (ARENA->own_fds[i] > highest)
            highest = ARENA->own_fds[i];
    return highest;
}

/* Another thread of the parent may have begun to lead a checkpoint. */
static void forget_parent(void)
{
    slab_close();
    for (unsigned i = 0; i < OWN_FD_COUNT; i++)
        own_fd_close(i);
    ARENA->standing.round += ARENA->standing.round & 1;
    ARENA->standing.parked = ARENA->saving_signals = ARENA->is_first = ARENA->has_claimed = 0;
    ARENA->leading = LEADING_NOBODY;
    ARENA->must_be_full = 1;
    hooks_note_locked(0);
    ARENA_OWNER = (uint32_t)RAW(SYS_getpid);
    undo_forget(ARENA_OWNER);
}

void jacket_in_child(void)
{
    uint64_t all = ~0ull, before;
    if (!arena_stands)
        return;
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &all, &before, 8);
    if (!ARENA_OWNER) /* else the jacket's signal has come first */
        forget_parent();
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &before, 0, 8);
}

void mask_own_signal(int how)
{
    uint64_t ours = 1ull << (JACKET_SIGNAL - 1);
    RAW(SYS_rt_sigprocmask, how, &ours, 0, 8);
}

/*
 * The next program begins without our handler, and a signal that meets it there would be its end: it waits until the
 * handler stands again (init.c). In a program that cannot wear the jacket it waits for ever.
 */
void jacket_before_exec(void)
{
    if (!jacket_is_on())
        return;
    mask_own_signal(SIG_BLOCK);
    if (jacket_is_first())
        conversation_gone();
}

void jacket_exec_failed(void)
{
    if (!jacket_is_on())
        return;
    if (jacket_is_first() && conversation_connect(MODE_AGAIN) == FRAME_REFUSED)
        own_fd_close(OWN_SOCKET);
    mask_own_signal(SIG_UNBLOCK);
}
