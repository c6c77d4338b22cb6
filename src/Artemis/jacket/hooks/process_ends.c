/* Signals that one process sends to another, and how children have ended (base/process_table.h). */
#define _GNU_SOURCE
#include "real.h"
#include "process_table.h"
#include "syscalls.h"

HOOK int kill(pid_t target, int number)
{
    process_signalling(target, number);
    return real()->kill(target, number);
}

HOOK int killpg(pid_t group, int number)
{
    if (group >= 0)
        process_signalling(-group, number);
    return real()->killpg(group, number);
}

HOOK int sigqueue(pid_t target, int number, const union sigval value)
{
    if (target > 0)
        process_signalling(target, number);
    return real()->sigqueue(target, number, value);
}

/* Since glibc 2.36. */
HOOK int pidfd_send_signal(int pidfd, int number, siginfo_t *info, unsigned flags)
{
    process_signalling_by(pidfd, number);
    long error = RAW(SYS_pidfd_send_signal, pidfd, number, info, flags);
    if (error)
        errno = (int)-error;
    return error ? -1 : 0;
}

/* Before Linux 6.15, only its parent learns the status of a process. */
HOOK pid_t wait4(pid_t wanted, int *status, int options, struct rusage *usage)
{
    int own = 0;
    int *told = status ? status : &own;
    pid_t pid = real()->wait4(wanted, told, options, usage);
    if (pid > 0 && (WIFEXITED(*told) || WIFSIGNALED(*told)))
        process_reaped(pid, *told);
    return pid;
}

HOOK pid_t wait3(int *status, int options, struct rusage *usage)
{
    return wait4(-1, status, options, usage);
}

HOOK pid_t waitpid(pid_t wanted, int *status, int options)
{
    return wait4(wanted, status, options, NULL);
}

HOOK pid_t wait(int *status)
{
    return wait4(-1, status, 0, NULL);
}

HOOK int waitid(idtype_t kind, id_t id, siginfo_t *info, int options)
{
    int result = real()->waitid(kind, id, info, options);
    int how = result == 0 && info && info->si_pid ? info->si_code : 0;
    if (how == CLD_EXITED || how == CLD_KILLED || how == CLD_DUMPED)
        process_reaped(info->si_pid, how == CLD_EXITED ? W_EXITCODE(info->si_status, 0) : info->si_status);
    return result;
}
