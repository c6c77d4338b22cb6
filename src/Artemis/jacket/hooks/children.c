/*
 * A child keeps the jacket, and gives up its parent's connection and slab before any code of the program runs in it.
 * fork is not hooked but asked to call us, since daemon and forkpty call it inside the C library. vfork and posix_spawn
 * share the parent's memory until exec: their children give up nothing, and are known by their process id.
 */
#define _GNU_SOURCE
#include "real.h"
#include "file_access.h"
#include "generated_code.h"

#include <stdarg.h>

static void begin_child(void)
{
    jacket_in_child();
    file_access_remapped();
    generated_code_add_thread();
}

/* In a program without a jacket nothing is asked for, and nothing is given up. */
__attribute__((constructor)) static void ask_fork(void)
{
    pthread_atfork(NULL, NULL, begin_child);
}

/* The variant for signal handlers calls nobody by itself. */
HOOK pid_t _Fork(void)
{
    pid_t pid = real()->_Fork();
    if (pid == 0)
        begin_child();
    return pid;
}

struct child_start {
    int (*function)(void *);
    void *argument;
};

/* The child has a copy of the parent's stack, so what it needs is still where the parent put it. */
static int start_child(void *start)
{
    struct child_start child = *(struct child_start *)start;
    begin_child();
    return child.function(child.argument);
}

HOOK int clone(int (*function)(void *), void *stack, int flags, void *argument, ...)
{
    va_list rest;
    va_start(rest, argument);
    pid_t *parent_tid = va_arg(rest, pid_t *);
    void *tls = va_arg(rest, void *);
    pid_t *child_tid = va_arg(rest, pid_t *);
    va_end(rest);
    struct child_start start = {function, argument};
    if ((flags & (CLONE_VM | CLONE_VFORK)) == CLONE_VM)
        generated_code_stop_trapping();
    if (flags & CLONE_VM)
        return real()->clone(function, stack, flags, argument, parent_tid, tls, child_tid);
    return real()->clone(start_child, stack, flags, &start, parent_tid, tls, child_tid);
}
