#define _GNU_SOURCE
#include "change.h"
#include <signal.h>
#include "keeper.h"
#include "note.h"
#include "presence.h"
#include "reserved_signals.h"
#include "syscalls.h"
#include "text.h"

struct change change_begin(void)
{
    struct change change = {0};
    if (!jacket_is_on())
        return change;
    uint64_t all = ~(reserved_signals() & 1ull << (SIGSYS - 1)); /* the program's malloc may make a trapped call */
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &all, &change.mask, 8);
    change.is_held = true;
    change.generation = jacket_generation();
    return change;
}

void change_end(struct change *change)
{
    if (change->is_held)
        RAW(SYS_rt_sigprocmask, SIG_SETMASK, &change->mask, 0, 8);
    change->is_held = false;
}

void change_failed(struct change *change)
{
    keeper_lock();
    while (change->noted) {
        struct writer writer = in_folder(KEEPER->note);
        write_text(&writer, change->notes[--change->noted]);
        RAW(SYS_unlink, KEEPER->note);
    }
    keeper_unlock();
}
