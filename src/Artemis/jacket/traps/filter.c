#define _GNU_SOURCE
#include "filter.h"
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include "call.h"
#include "arena.h"
#include "handler.h"
#include "reserved_signals.h"
#include "text.h"

#define LOAD(offset) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offset)
#define FIELD(name) offsetof(struct seccomp_data, name)
#define LOAD_ARGUMENT(index) LOAD(FIELD(args) + sizeof(uint64_t) * (index))
#define SKIP_UNLESS(test, value, count) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 0, count)
#define SKIP_IF(test, value, count) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, count, 0)
#define RETURN(verdict) BPF_STMT(BPF_RET | BPF_K, verdict)
#define EMIT(program, ...) \
    emit(program, (const struct sock_filter[]){__VA_ARGS__}, sizeof((const struct sock_filter[]){__VA_ARGS__}))

static void emit(struct sock_fprog *program, const struct sock_filter *code, size_t bytes)
{
    copy_octets(program->filter + program->len, code, bytes);
    program->len += bytes / sizeof *code;
}

/* The accumulator holds the call's number before and after. The jump's target is filled in later. */
static void emit_rule(struct sock_fprog *program, const struct rule *rule)
{
    static const uint16_t tests[] = {[IF_EQUAL] = BPF_JEQ, [IF_ANY_BIT] = BPF_JSET, [IF_AT_LEAST] = BPF_JGE};
    if (rule->condition >= IF_EQUAL && rule->condition <= IF_AT_LEAST)
        EMIT(program, SKIP_UNLESS(BPF_JEQ, rule->number, 4), LOAD_ARGUMENT(rule->argument),
             SKIP_UNLESS(tests[rule->condition], rule->value, 1), BPF_STMT(BPF_JMP | BPF_JA, 0), LOAD(FIELD(nr)));
    else if (rule->condition == IF_TIMED)
        EMIT(program, SKIP_UNLESS(BPF_JEQ, rule->number, 6), LOAD_ARGUMENT(rule->argument),
             SKIP_UNLESS(BPF_JSET, rule->value, 3), LOAD_ARGUMENT(3), SKIP_IF(BPF_JEQ, 0, 1),
             BPF_STMT(BPF_JMP | BPF_JA, 0), LOAD(FIELD(nr)));
    else if (rule_always_applies(rule))
        EMIT(program, SKIP_UNLESS(BPF_JEQ, rule->number, 1), BPF_STMT(BPF_JMP | BPF_JA, 0));
}

/* The number is tested first. The kernel then knows which calls always pass, and does not run the filter for those. */
static struct sock_fprog compile(void)
{
    struct sock_fprog program = {.filter = TABLE_AT(SCRATCH_SORT, struct sock_filter)};
    EMIT(&program, LOAD(FIELD(arch)), SKIP_IF(BPF_JEQ, AUDIT_ARCH_X86_64, 1), RETURN(SECCOMP_RET_ALLOW),
         LOAD(FIELD(nr)), SKIP_UNLESS(BPF_JEQ, SYS_close, 4), LOAD_ARGUMENT(0),
         SKIP_UNLESS(BPF_JEQ, (uint32_t)-FILTER_TAG, 1), RETURN(SECCOMP_RET_ERRNO | FILTER_TAG), LOAD(FIELD(nr)));
    for (const struct rule *const *list = rule_lists; *list; list++)
        for (const struct rule *rule = *list; rule->handler; rule++)
            emit_rule(&program, rule);
    EMIT(&program, RETURN(SECCOMP_RET_ALLOW));
    for (unsigned i = 0; i < program.len; i++)
        if (program.filter[i].code == (BPF_JMP | BPF_JA))
            program.filter[i].k = program.len - i - 1;
    EMIT(&program, LOAD(FIELD(instruction_pointer) + sizeof(uint32_t)), SKIP_IF(BPF_JEQ, 0, 1),
         SKIP_UNLESS(BPF_JEQ, POSITION_INDEPENDENT, 1), RETURN(SECCOMP_RET_TRAP | FILTER_TAG),
         RETURN(SECCOMP_RET_ALLOW));
    return program;
}

/*
 * The server must tell this filter from a program's own sandbox, and can only count filters. So the low bits of
 * RLIMIT_RSS hold a tag. Linux ignores that limit, and passes it on through fork and exec, just like the filter.
 */
static struct rlimit tag_process(void)
{
    struct rlimit before = {0};
    RAW(SYS_prlimit64, 0, RLIMIT_RSS, 0, &before);
    struct rlimit tagged = {(before.rlim_max - FILTER_TAG) / 1024 * 1024 + FILTER_TAG, before.rlim_max};
    RAW(SYS_prlimit64, 0, RLIMIT_RSS, &tagged, 0);
    return before;
}

void filter_adopt(void)
{
    if (RAW(SYS_close, -FILTER_TAG) != -FILTER_TAG) /* only the filter gives this answer */
        return;
    tag_process();
    reserve_sigsys(handle_trap);
    calls_are_trapped = true;
}

long filter_install(void)
{
    struct sock_fprog program = compile();
    struct rlimit untagged = tag_process();
    long error = RAW(SYS_prctl, PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
    /* An ordinary user's group has a user namespace, in which setuid has no effect anyway. */
    if (error == -EACCES && RAW(SYS_prctl, PR_SET_NO_NEW_PRIVS, 1) == 0)
        error = RAW(SYS_prctl, PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
    if (error)
        RAW(SYS_prlimit64, 0, RLIMIT_RSS, &untagged, 0);
    else
        reserve_sigsys(handle_trap);
    calls_are_trapped = !error;
    return error;
}
