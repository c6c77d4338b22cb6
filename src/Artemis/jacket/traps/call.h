/*
 * A trapped system call, and the rules that select its handler. A handler may run on a thread that the C library does
 * not know. So it uses neither errno nor other thread-local storage, and returns what the kernel would.
 */
#ifndef CCR_JACKET_CALL_H
#define CCR_JACKET_CALL_H

#include <stdbool.h>
#include "syscalls.h"

#ifndef SYS_fchmodat2
#define SYS_fchmodat2 452 /* Linux 6.6 */
#endif

struct call {
    long number;
    long argument[6];
    uint64_t *mask;   /* the caller's signal mask, which it gets back on return */
    bool is_repeated; /* the caller makes it again, after the handler has returned */
};

enum condition {
    ALWAYS,
    IF_EQUAL, /* these three compare the low 32 bits of an argument with the rule's value */
    IF_ANY_BIT,
    IF_AT_LEAST,
    IF_TIMED,       /* IF_ANY_BIT, and the fourth argument is not null */
    IF_FILES_MOVED, /* these two change only at a restart, which installs a new filter */
    IF_PORTS_MOVED,
};

/* A call may have several rules, all with the same handler. A list ends with a rule without a handler. */
struct rule {
    uint32_t number;
    long (*handler)(struct call *call);
    struct {
        enum condition condition;
        uint32_t argument, value;
    };
};

#define TRAP(name, function) {.number = SYS_##name, .handler = (function)}
#define TRAP_IF(name, function, ...) {.number = SYS_##name, .handler = (function), .condition = __VA_ARGS__}

extern const struct rule file_rules[], socket_rules[], descriptor_rules[], signal_rules[], wait_rules[],
    process_rules[];

static inline long perform(const struct call *call)
{
    const long *a = call->argument;
    return RAW(call->number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

#endif
