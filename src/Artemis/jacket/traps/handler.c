#define _GNU_SOURCE
#include "handler.h"
#include <linux/audit.h>
#include "common.h"
#include "file_access.h"
#include "filter.h"
#include "generated_code.h"
#include "identity.h"
#include "presence.h"
#include "reserved_signals.h"

enum { FROM_SECCOMP = 1, FROM_USER_DISPATCH }; /* si_code */
enum { SYSCALL_BYTES = 2 };                    /* the instruction */

const struct rule *const rule_lists[] = {
    wait_rules, socket_rules, file_rules, signal_rules, descriptor_rules, process_rules, 0,
};

bool rule_always_applies(const struct rule *rule)
{
    return rule->condition == ALWAYS || (rule->condition == IF_PORTS_MOVED && COMMON->has_aliases) ||
           (rule->condition == IF_FILES_MOVED && identity_has_table());
}

/* The filter makes the same test in the kernel. */
static bool rule_applies(const struct rule *rule, const struct call *call)
{
    uint32_t argument = (uint32_t)call->argument[rule->argument];
    switch (rule->condition) {
    case IF_EQUAL:
        return argument == rule->value;
    case IF_ANY_BIT:
        return argument & rule->value;
    case IF_AT_LEAST:
        return argument >= rule->value;
    case IF_TIMED:
        return (argument & rule->value) && call->argument[3];
    default:
        return rule_always_applies(rule);
    }
}

static long apply_rule(struct call *call, bool tests_condition)
{
    for (const struct rule *const *list = rule_lists; *list; list++)
        for (const struct rule *rule = *list; rule->handler; rule++)
            if (rule->number == call->number && (!tests_condition || rule_applies(rule, call)))
                return rule->handler(call);
    return perform(call);
}

long handle_call(struct call *call)
{
    return apply_rule(call, false);
}

/* Syscall user dispatch traps every call. One that a handler cannot make is repeated without the trap. */
static long handle_dispatched(struct call *call, uint32_t architecture)
{
    const long *a = call->argument;
    file_access_before_call((int)call->number, a);
    if (architecture == AUDIT_ARCH_X86_64 && generated_code_before_call((int)call->number, a[0], a[1], a[2], a[3]))
        return apply_rule(call, true);
    generated_code_stop_trapping();
    call->is_repeated = true;
    return call->number;
}

void handle_trap(int signal, siginfo_t *info, void *context)
{
    (void)signal;
    bool is_dispatched = info->si_code == FROM_USER_DISPATCH && !program_dispatches_calls();
    if (!is_dispatched && (info->si_code != FROM_SECCOMP || info->si_errno != FILTER_TAG))
        return forward_sigsys(info, context);
    if (arena_stands && !ARENA_OWNER)
        jacket_in_child();
    ucontext_t *caller = context;
    greg_t *r = caller->uc_mcontext.gregs;
    struct call call = {.number = info->si_syscall, .mask = (uint64_t *)&caller->uc_sigmask,
                        .argument = {r[REG_RDI], r[REG_RSI], r[REG_RDX], r[REG_R10], r[REG_R8], r[REG_R9]}};
    r[REG_RAX] = is_dispatched ? handle_dispatched(&call, info->si_arch) : handle_call(&call);
    if (call.is_repeated)
        r[REG_RIP] -= SYSCALL_BYTES;
}
