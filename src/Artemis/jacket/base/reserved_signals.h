/*
 * The signals that a program can neither block nor handle itself: JACKET_SIGNAL, and SIGSYS in a process whose system
 * calls are trapped (traps/traps.h).
 */
#ifndef CCR_JACKET_RESERVED_SIGNALS_H
#define CCR_JACKET_RESERVED_SIGNALS_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include "wire.h"

/* What rt_sigaction takes. */
struct signal_action {
    uint64_t handler, flags, restorer, mask;
};

/* This process has the filter that traps system calls. It may have inherited it. */
extern bool calls_are_trapped;
/* The executable is static or written in Go. It manages its threads and their signal stacks itself. */
extern bool bypasses_library;
/* The process has that filter, or its generated code may be trapped (before/generated_code.h). */
extern bool sigsys_is_reserved;

enum { POSITION_INDEPENDENT = 0x5555 }; /* the upper half of such an executable's addresses, without randomization */

/* Whether the filter traps calls from this address. */
static inline bool filter_covers(uint64_t address)
{
    return address >> 32 == 0 || address >> 32 == POSITION_INDEPENDENT;
}

/* Bit n - 1 stands for signal n. */
static inline uint64_t reserved_signals(void)
{
    return 1ull << (JACKET_SIGNAL - 1) | (uint64_t)sigsys_is_reserved << (SIGSYS - 1);
}

static inline bool is_reserved(int number)
{
    return number == JACKET_SIGNAL || (number == SIGSYS && sigsys_is_reserved);
}

/* Installs the handler of trapped calls, once. A restart restores it. */
void reserve_sigsys(void (*handler)(int, siginfo_t *, void *));
/* sigaction for a reserved signal: it only records what the program wants. */
void reserved_action(int number, const struct signal_action *wanted, struct signal_action *old);
/* Does what the program wants for a SIGSYS that is not from the jacket's filter. */
void forward_sigsys(siginfo_t *info, void *context);

#endif
