/* A restart's processes: each is made by its parent, with its old id, and inherits all open files from process 1. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include "common.h"
#include "end_restart.h"
#include "execute.h"
#include "plan.h"
#include "stopped.h"
#include "syscalls.h"
#include "tree.h"

#define LOOK_NS 50000000
#define MAKING_LOOKS_MOST 1200 /* a minute in which none arrives */
#define FOR_EACH(one) \
    for (const struct relative *one = PLAN_AT(SECTION_TREE, struct relative), \
                               *end = one + PLAN_COUNT(SECTION_TREE, struct relative); one < end; one++)

static void become(const struct relative *self);

/* As fork. */
static long fork_as(uint32_t pid)
{
    struct clone_args arguments = {.exit_signal = SIGCHLD, .set_tid = (uint64_t)&pid, .set_tid_size = 1};
    return RAW(SYS_clone3, &arguments, sizeof arguments);
}

static void make(const struct relative *one)
{
    long made = fork_as(one->pid);
    if (made < 0)
        end_restart("a process cannot be made with its old id", (uint64_t)-made);
    if (made == 0)
        become(one);
}

static bool is_needed(uint32_t pid)
{
    FOR_EACH(one)
        if (one->pid == pid)
            return true;
    return false;
}

/* In this session, and a child of process 1: by way of a parent that ends at once. */
static void make_orphan(const struct relative *one)
{
    long between = -EEXIST;
    for (uint32_t pid = 2; between == -EEXIST; pid++)
        between = is_needed(pid) ? -EEXIST : fork_as(pid);
    if (between < 0)
        end_restart("a process cannot be made", (uint64_t)-between);
    if (between == 0) {
        make(one);
        RAW(SYS_exit_group, 0);
    }
    RAW(SYS_wait4, between, 0, 0, 0);
}

static void make_children(const struct relative *self)
{
    FOR_EACH(one)
        if (one->parent == self->pid && one->born_in != self->pid)
            make(one);
    if (self->session != self->pid)
        return;
    RAW(SYS_setsid);
    if (self->master && RAW(SYS_ioctl, self->master, TIOCSCTTY, 0) < 0)
        end_restart("a session cannot be given its terminal", self->pid);
    FOR_EACH(one)
        if (one->born_in == self->pid && one->parent == self->pid)
            make(one);
        else if (one->born_in == self->pid && one->parent == 1)
            make_orphan(one);
}

static void join(uint32_t process_group)
{
    if (RAW(SYS_getpgid, 0) != process_group && RAW(SYS_setpgid, 0, process_group) < 0)
        end_restart("a process cannot join its old process group", process_group);
}

static void find_process_group(const struct relative *self)
{
    bool is_founder = false;
    FOR_EACH(one)
        is_founder |= one->process_group == self->pid || one->foreground == self->pid;
    if (is_founder)
        join(self->pid);
    common_meet(STAGE_MADE);
    if (self->foreground && RAW(SYS_ioctl, self->master, TIOCSPGRP, &self->foreground) < 0)
        end_restart("a process group cannot be brought to the foreground of its terminal", self->foreground);
    if (!is_founder)
        join(self->process_group);
    common_meet(STAGE_JOINED);
    join(self->process_group);
    common_meet(STAGE_MOVED);
}

static void end_with(uint32_t status)
{
    if (WIFSIGNALED(status)) {
        uint64_t others = ~(1ull << (WTERMSIG(status) - 1));
        RAW(SYS_prctl, PR_SET_DUMPABLE, 0, 0, 0, 0); /* no second core file */
        RAW(SYS_rt_sigaction, WTERMSIG(status), &(struct kernel_action){0}, 0, 8);
        RAW(SYS_rt_sigprocmask, SIG_SETMASK, &others, 0, 8);
        RAW(SYS_kill, RAW(SYS_getpid), WTERMSIG(status));
    }
    RAW(SYS_exit_group, WEXITSTATUS(status));
}

/* The program has been told of their end already, or that signal waits in its checkpoint. */
static void await_dead_children(uint32_t parent)
{
    siginfo_t info;
    uint64_t of_child = 1ull << (SIGCHLD - 1);
    FOR_EACH(one)
        if (one->parent == parent && one->life != LIFE_RUNS)
            RAW(SYS_waitid, P_PID, one->pid, &info, WEXITED | (one->life == LIFE_ZOMBIE ? WNOWAIT : 0), 0);
    RAW(SYS_rt_sigtimedwait, &of_child, 0, &(struct kernel_timespec){0}, 8);
}

/* It has inherited its session's. */
static void leave_terminal(void)
{
    long terminal = RAW(SYS_openat, AT_FDCWD, "/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0);
    RAW(SYS_ioctl, terminal, TIOCNOTTY, 0);
    RAW(SYS_close, terminal);
}

static void become(const struct relative *self)
{
    make_children(self);
    if (self->session && self->session != self->pid && !self->has_terminal)
        leave_terminal();
    find_process_group(self);
    if (self->life != LIFE_RUNS)
        end_with(self->status);
    await_dead_children(self->pid);
    execute_member(self->pid);
}

static void look_for_lost(unsigned stage, unsigned looks)
{
    if (COMMON->has_failed)
        RAW(SYS_exit_group, 77); /* it has said why; all end with process 1 */
    if (stage == STAGE_MADE && looks < MAKING_LOOKS_MOST)
        return; /* one that is not there may be still to come */
    FOR_EACH(one)
        if ((one->life == LIFE_RUNS || stage <= STAGE_MOVED) && has_ended(one->pid) && !COMMON->has_failed)
            end_restart("a process ended before it was built: it was killed, or lacks a library", one->pid);
}

void tree_await(unsigned stage)
{
    uint32_t count = 0, looks = 0, arrived;
    FOR_EACH(one)
        count += stage <= STAGE_MOVED || one->life == LIFE_RUNS;
    while ((arrived = COMMON->arrived[stage]) < count)
        if (common_wait(&COMMON->arrived[stage], arrived, LOOK_NS))
            look_for_lost(stage, ++looks);
        else
            looks = 0;
}

void tree_pass(unsigned stage)
{
    COMMON->stages_passed = stage + 1;
    common_wake(&COMMON->stages_passed);
}

void tree_make(void)
{
    FOR_EACH(one)
        if (one->is_stopped)
            held_add(one->pid, one->parent, one->untold_signal, HELD_AWAKE);
    FOR_EACH(one)
        if (one->parent == 1 && (one->born_in == 0 || one->born_in == ANY_SESSION))
            make(one);
    for (unsigned stage = STAGE_MADE; stage <= STAGE_LOADED; stage++) {
        tree_await(stage);
        tree_pass(stage);
    }
    await_dead_children(1);
}
