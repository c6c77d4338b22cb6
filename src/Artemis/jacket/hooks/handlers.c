/*
 * Signal handlers of the program. The jacket's own handler is never replaced, and asking for it shows what the program
 * set. Every other handler of the program is entered by way of a counter: a wait that was interrupted both by a
 * checkpoint and by the program's signal must tell the program, and only the count shows that.
 */
#define _GNU_SOURCE
#include "real.h"
#include "process_table.h"
#include "reserved_signals.h"

typedef void (*full_handler)(int, siginfo_t *, void *);

__thread uint64_t handlers_run __attribute__((tls_model("initial-exec")));

/* What the program set, by signal number; the kernel holds count_and_run for all that are functions. */
static full_handler programs[_NSIG];
static bool lacks_info[_NSIG]; /* the program has not asked for SA_SIGINFO, and the jacket has */

/* Called with what the kernel gives any handler; one that takes only the number leaves the rest unread. */
static void count_and_run(int number, siginfo_t *info, void *context)
{
    handlers_run++;
    process_signalled(number, info, context);
    programs[number](number, info, context);
}

static bool is_function(signal_function handler)
{
    return handler != SIG_DFL && handler != SIG_IGN && handler != SIG_ERR && handler != SIG_HOLD;
}

static bool is_countable(int number)
{
    return number > 0 && number < _NSIG && !is_reserved(number);
}

/* The kernel answered with our counter: the program gets its own function back. */
static full_handler as_program_knows(int number, full_handler seen, full_handler before)
{
    return is_countable(number) && seen == count_and_run ? before : seen;
}

/* See ends_from_outside. */
static void ask_for_sender(int number, struct sigaction *action)
{
    lacks_info[number] = !(action->sa_flags & SA_SIGINFO);
    action->sa_flags |= SA_SIGINFO;
    sigaddset(&action->sa_mask, JACKET_SIGNAL);
}

static int jacket_signal_action(int number, const struct sigaction *action, struct sigaction *old)
{
    struct signal_action wanted = {0}, before;
    if (action)
        wanted = (struct signal_action){.handler = (uint64_t)action->sa_handler, .flags = (uint32_t)action->sa_flags,
                                        .mask = action->sa_mask.__val[0]};
    reserved_action(number, action ? &wanted : NULL, &before);
    if (old)
        *old = (struct sigaction){.sa_handler = (signal_function)before.handler, .sa_flags = (int)before.flags,
                                  .sa_mask = {{before.mask}}};
    return 0;
}

HOOK int sigaction(int number, const struct sigaction *action, struct sigaction *old)
{
    if (is_reserved(number))
        return jacket_signal_action(number, action, old);
    struct sigaction ours;
    full_handler before = is_countable(number) ? programs[number] : NULL;
    bool lacked_info = ends_from_outside(number) && lacks_info[number];
    if (action) {
        ours = *action;
        without_jacket(&action->sa_mask, &ours.sa_mask);
        if (is_countable(number) && is_function(ours.sa_handler)) {
            programs[number] = ours.sa_sigaction;
            ours.sa_sigaction = count_and_run;
            if (ends_from_outside(number))
                ask_for_sender(number, &ours);
        }
    }
    int result = real()->sigaction(number, action ? &ours : NULL, old);
    if (result == 0 && old && old->sa_sigaction == count_and_run && ends_from_outside(number)) {
        old->sa_flags &= lacked_info ? ~SA_SIGINFO : ~0;
        sigdelset(&old->sa_mask, JACKET_SIGNAL);
    }
    if (result == 0 && old)
        old->sa_sigaction = as_program_knows(number, old->sa_sigaction, before);
    if (result != 0 && before)
        programs[number] = before;
    return result;
}

/* Sets a handler by one of the C library's older functions, which call its own sigaction past our hook. */
static signal_function by_older(signal_function (*older)(int, signal_function), int number, signal_function handler)
{
    full_handler before = is_countable(number) ? programs[number] : NULL;
    bool counted = is_countable(number) && is_function(handler);
    if (is_reserved(number)) {
        struct sigaction action = {.sa_handler = handler}, old;
        jacket_signal_action(number, &action, &old);
        return old.sa_handler;
    }
    if (counted)
        programs[number] = (full_handler)(void *)handler;
    signal_function seen = older(number, counted ? (signal_function)(void *)count_and_run : handler);
    struct sigaction now;
    if (seen != SIG_ERR && counted && ends_from_outside(number) && real()->sigaction(number, NULL, &now) == 0) {
        ask_for_sender(number, &now);
        real()->sigaction(number, &now, NULL);
    }
    if (seen == SIG_ERR && before)
        programs[number] = before;
    return (signal_function)(void *)as_program_knows(number, (full_handler)(void *)seen, before);
}

HOOK signal_function signal(int number, signal_function handler)
{
    return by_older(real()->signal, number, handler);
}

HOOK signal_function bsd_signal(int number, signal_function handler)
{
    return by_older(real()->signal, number, handler);
}

/* System V's: reset when it is called, and its own signal not blocked meanwhile. */
static signal_function by_reset(int number, signal_function handler)
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = (int)SA_RESETHAND | SA_NODEFER}, old;
    return sigaction(number, &action, &old) == 0 ? old.sa_handler : SIG_ERR;
}

HOOK signal_function sysv_signal(int number, signal_function handler)
{
    return by_reset(number, handler);
}

HOOK signal_function __sysv_signal(int number, signal_function handler)
{
    return by_reset(number, handler);
}

HOOK signal_function sigset(int number, signal_function disposition)
{
    return by_older(real()->sigset, number, disposition);
}

HOOK int __sigaction(int number, const struct sigaction *action, struct sigaction *old)
{
    return ALIAS_TARGET(sigaction)(number, action, old);
}
