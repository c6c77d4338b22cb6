/*
 * Finds out at startup what a seccomp filter would deny to a later checkpoint or restart. A filter may kill its caller,
 * so a child makes the calls. Their arguments are invalid, and they have no effect.
 */
#define _GNU_SOURCE
#include "launcher.h"

#include <cpuid.h>
#include <errno.h>
#include <linux/sched.h>
#include <stdbool.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum need {
    ALWAYS,
    FOR_SEVERAL, /* a single process without a door does without it */
    FOR_NETWORK,
    MAY_FAIL,    /* there is a fallback, unless the filter kills */
    WITH_KEYS,   /* the same, on a processor with protection keys */
};

enum verdict { KILLS, FAILS, WORKS };

#define CALL(name, need) {"SystemCallFilter", #name, need, SYS_##name, -1}
/* Bit 0 is not a valid flag of unshare. */
#define NAMESPACE(name, flag, need) {"RestrictNamespaces", name, need, SYS_unshare, (flag) | 1}
#define FAMILY(name, need) {"RestrictAddressFamilies", #name, need, SYS_socket, name}

static const struct probe {
    const char *setting, *name;
    enum need need;
    long number, argument;
} probes[] = {
    {"SystemCallFilter", "unshare", ALWAYS, SYS_unshare, 1},
    CALL(mount, ALWAYS), CALL(kcmp, ALWAYS), CALL(capset, ALWAYS), CALL(mincore, ALWAYS),
    CALL(tee, ALWAYS), CALL(close_range, ALWAYS), CALL(signalfd4, ALWAYS), CALL(getitimer, ALWAYS),
    CALL(pidfd_open, FOR_SEVERAL), CALL(pidfd_getfd, FOR_SEVERAL), CALL(userfaultfd, MAY_FAIL),
    CALL(ioprio_get, MAY_FAIL), CALL(mq_getsetattr, MAY_FAIL), CALL(pkey_alloc, WITH_KEYS), CALL(pkey_free, WITH_KEYS),
    CALL(personality, MAY_FAIL), /* fix_addresses reports a failure, which comes from LockPersonality */
    FAMILY(AF_UNIX, ALWAYS), FAMILY(AF_NETLINK, ALWAYS), FAMILY(AF_INET, FOR_NETWORK),
    NAMESPACE("mnt", CLONE_NEWNS, ALWAYS), NAMESPACE("pid", CLONE_NEWPID, ALWAYS),
    NAMESPACE("time", CLONE_NEWTIME, ALWAYS), NAMESPACE("net", CLONE_NEWNET, FOR_NETWORK),
    {"RestrictNamespaces", "clone3", ALWAYS, SYS_clone3, -1}, /* systemd denies it with any such restriction */
};

enum { PROBES = sizeof probes / sizeof *probes };

struct results {
    size_t next;
    enum verdict verdicts[PROBES];
};

static enum verdict try_call(const struct probe *probe)
{
    bool works = syscall(probe->number, probe->argument, -1L, -1L, -1L, -1L) >= 0 || errno == EINVAL ||
                 errno == EFAULT || errno == EBADF || errno == ESRCH || errno == E2BIG;
    return works ? WORKS : FAILS;
}

/* After a child was killed, the next one continues behind the fatal call. */
static void try_all(volatile struct results *results)
{
    while (results->next < PROBES) {
        long child = syscall(SYS_clone, 0L, 0L, 0L, 0L, 0L); /* without SIGCHLD, which is the program's */
        if (child < 0)
            fail(EXIT_SYSTEM, "no process can be created. In a systemd unit, raise TasksMax and LimitNPROC.");
        if (child == 0) {
            prctl(PR_SET_DUMPABLE, 0);
            for (; results->next < PROBES; results->next++)
                results->verdicts[results->next] = try_call(&probes[results->next]);
            _exit(0);
        }
        TEMP_FAILURE_RETRY(waitpid((pid_t)child, NULL, __WALL));
        results->next++;
    }
}

static bool has_protection_keys(void)
{
    unsigned a, b, c, d;
    return __get_cpuid_count(7, 0, &a, &b, &c, &d) && (c & bit_OSPKE);
}

static bool is_fatal(enum need need, enum verdict verdict, const struct options *options)
{
    if (verdict == WORKS || (need == WITH_KEYS && !has_protection_keys()))
        return false;
    return verdict == KILLS || need == ALWAYS || (options->network && (need == FOR_SEVERAL || need == FOR_NETWORK));
}

/* The names of all that a setting denies, each after a space. */
static const char *denied_by(const char *setting, const struct results *results, const struct options *options)
{
    const char *names = "";
    for (size_t i = 0; i < PROBES; i++)
        if (strcmp(probes[i].setting, setting) == 0 && is_fatal(probes[i].need, results->verdicts[i], options))
            names = join(names, " ", probes[i].name);
    return names;
}

void probe_filters(const struct options *options)
{
    if (prctl(PR_GET_SECCOMP) <= 0)
        return;
    struct results *results = mmap(NULL, sizeof *results, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (results == MAP_FAILED)
        fail(EXIT_SYSTEM, "no memory.");
    try_all(results);
    const char *calls = denied_by("SystemCallFilter", results, options);
    const char *families = denied_by("RestrictAddressFamilies", results, options);
    const char *namespaces = results->verdicts[0] == WORKS ? denied_by("RestrictNamespaces", results, options) : "";
    if (*calls)
        warn("system calls are denied. In a systemd unit, add the line SystemCallFilter=%s", calls + 1);
    if (*families)
        warn("sockets are denied. In a systemd unit, add the line RestrictAddressFamilies=%s", families + 1);
    if (*namespaces)
        warn("namespaces are denied (%s). In a systemd unit, set RestrictNamespaces=no", namespaces + 1);
    if (*calls || *families || *namespaces)
        fail(EXIT_KERNEL, "the program is not started, because it could not be checkpointed and restarted. "
             IN_CONTAINER " systemd-nspawn takes --system-call-filter.");
    for (size_t i = 0; i < PROBES && !options->restart; i++)
        if (probes[i].need == FOR_SEVERAL && results->verdicts[i] != WORKS)
            warn("%s is denied (SystemCallFilter, or the container's profile), so only a single process can be "
                 "checkpointed.", probes[i].name);
    munmap(results, sizeof *results);
}
