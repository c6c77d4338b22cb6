#define _GNU_SOURCE
#include "supervision.h"
#include <signal.h>
#include <sys/prctl.h>
#include "common.h"
#include "static_program.h"
#include "syscalls.h"

void supervisor_require(void)
{
    char stub[GROUP_PATH_BYTES];
    if (COMMON->expects_supervisor)
        return;
    in_group_folder(stub, COMMON_FOLDER STUB_FILE); /* an older launcher has neither a stub nor a supervisor */
    if (RAW(SYS_access, stub, 0) == 0 && pid_namespace() == COMMON->pid_namespace &&
        RAW(SYS_kill, 1, SUPERVISOR_SIGNAL) == 0)
        COMMON->expects_supervisor = 1;
}

static void ask(volatile uint32_t *request)
{
    const uint64_t start_timeout_ns = 10000000000;
    *request = 1;
    uint32_t ticket = __atomic_add_fetch(&COMMON->requests, 1, __ATOMIC_SEQ_CST);
    common_wake(&COMMON->requests);
    while (COMMON->expects_supervisor) {
        uint32_t served = COMMON->requests_served;
        if ((int32_t)(served - ticket) >= 0)
            return;
        if (common_wait(&COMMON->requests_served, served, start_timeout_ns) && !COMMON->has_supervisor)
            COMMON->expects_supervisor = 0;
    }
}

void supervisor_report_loss(void)
{
    ask(&COMMON->reports_loss);
}

bool tracer_is_possible(void)
{
    if (!COMMON->tracing) {
        supervisor_require();
        if (!COMMON->expects_supervisor)
            return false;
        COMMON->tracing = tracer_attach(TRACE_THREAD) ? 1 : -1;
        tracer_detach();
    }
    return COMMON->tracing > 0;
}

bool tracer_attach(const char *scope)
{
    char name[16] = "";
    uint64_t all = ~0ull, mask; /* a restart would not bring the request back */
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &all, &mask, 8);
    RAW(SYS_prctl, PR_GET_NAME, name);
    RAW(SYS_prctl, PR_SET_NAME, scope);
    ask(&COMMON->wants_tracer);
    RAW(SYS_prctl, PR_SET_NAME, name);
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &mask, 0, 8);
    return tracer_is_attached();
}

bool tracer_is_attached(void)
{
    return RAW(SYS_close, TRACER_QUERY) > 0;
}

void tracer_detach(void)
{
    RAW(SYS_close, TRACER_DETACH);
}
