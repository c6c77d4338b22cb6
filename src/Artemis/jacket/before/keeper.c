#include "keeper.h"
#include "common.h"
#include "syscalls.h"

#define WAITED_FOR (1u << 31)
#define LOOK_NS 20000000

bool keep_is_recording(void)
{
    return KEEPER->is_on || KEEPER->notes_names;
}

static bool change_lock(uint32_t from, uint32_t to)
{
    return __atomic_compare_exchange_n(&KEEPER->lock, &from, to, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

/* A process that was killed with the lock had not made its change yet: nothing has to be mended. */
void keeper_lock(void)
{
    uint32_t self = (uint32_t)RAW(SYS_gettid);
    while (!change_lock(0, self)) {
        uint32_t held = KEEPER->lock, holder = held & ~WAITED_FOR;
        if (held && change_lock(held, held | WAITED_FOR) && common_wait(&KEEPER->lock, held | WAITED_FOR, LOOK_NS) &&
            (holder == self || has_ended(holder)))
            change_lock(held | WAITED_FOR, 0);
    }
}

void keeper_unlock(void)
{
    if (__atomic_exchange_n(&KEEPER->lock, 0, __ATOMIC_SEQ_CST) & WAITED_FOR)
        common_wake(&KEEPER->lock);
}
