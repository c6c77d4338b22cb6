#define _GNU_SOURCE
#include "sysv_undo.h"
#include "syscalls.h"
#include "sysv_objects.h"

#define FOR_EACH_UNDO(one) for (struct undo *one = COMMON->undos; one < COMMON->undos + COMMON->undo_count; one++)

static __thread volatile struct {
    uint32_t depth;
    bool is_put_off;
} counting __attribute__((tls_model("initial-exec")));
static bool has_counted; /* the threads of a Go or static program may have no thread-local storage */

struct undo *undo_find(uint32_t pid, int id, int number)
{
    FOR_EACH_UNDO(one)
        if (one->pid == pid && one->id == id && one->number == number)
            return one;
    return 0;
}

static struct undo *free_place(void)
{
    FOR_EACH_UNDO(one)
        if (!one->pid)
            return one;
    if (COMMON->undo_count < SYSV_MOST)
        return &COMMON->undos[COMMON->undo_count++];
    FOR_EACH_UNDO(one)
        if (!sysv_find(SYSV_SEMAPHORES, one->id) || has_ended(one->pid))
            one->pid = 0;
    FOR_EACH_UNDO(one)
        if (!one->pid)
            return one;
    return 0;
}

struct undo *undo_add(uint32_t pid, int id, int number)
{
    struct undo *one = undo_find(pid, id, number);
    if (one)
        return one;
    one = free_place();
    if (!one) {
        COMMON->has_more_sysv = 1;
        return 0;
    }
    *one = (struct undo){.id = id, .number = number};
    __atomic_store_n(&one->pid, pid, __ATOMIC_SEQ_CST);
    return one;
}

void undo_clear(int id, int number)
{
    FOR_EACH_UNDO(one)
        if (one->id == id && (one->number == number || number == ALL_SEMAPHORES))
            one->amount = 0;
}

void undo_forget(uint32_t pid)
{
    FOR_EACH_UNDO(one)
        if (one->pid == pid)
            one->pid = 0;
}

void undo_begin(void)
{
    has_counted = true;
    counting.depth++;
}

void undo_end(void)
{
    if (--counting.depth || !counting.is_put_off)
        return;
    counting.is_put_off = false;
    RAW(SYS_tgkill, RAW(SYS_getpid), RAW(SYS_gettid), JACKET_SIGNAL);
}

bool undo_puts_off(int64_t result)
{
    if (!has_counted || !COMMON->sysv_count || !counting.depth || result == -EINTR)
        return false;
    counting.is_put_off = true;
    return true;
}
