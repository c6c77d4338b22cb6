/*
 * Limits, capabilities, mounts and network rules under which a program would start, and then get no checkpoint, no
 * restart or no clients. Each message names the setting of a systemd unit that has this effect.
 */
#define _GNU_SOURCE
#include "launcher.h"

#include <errno.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

static void require_limit(rlim_t value, rlim_t least, const char *setting)
{
    if (value < least)
        fail(EXIT_KERNEL, "the limit %s is %lu, and checkpoints need at least %lu. Raise it.", setting, value, least);
}

static void probe_limits(const struct launch *launch, const struct options *options)
{
    require_limit(launch->limits[RLIMIT_NOFILE].rlim_max, options->network ? 2048 : 1024, "LimitNOFILE (ulimit -Hn)");
    require_limit(launch->limits[RLIMIT_AS].rlim_cur, 160ul << 30, "LimitAS (ulimit -v)");
    require_limit(launch->limits[RLIMIT_DATA].rlim_cur, 160ul << 30, "LimitDATA (ulimit -d)");
    require_limit(launch->limits[RLIMIT_FSIZE].rlim_cur, 8ul << 20, "LimitFSIZE (ulimit -f)");
    require_limit(launch->limits[RLIMIT_SIGPENDING].rlim_cur, 16, "LimitSIGPENDING (ulimit -i)");
}

static bool has_capability(int number)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {0};
    return syscall(SYS_capget, &header, data) == 0 && (data[number / 32].effective >> number % 32 & 1);
}

static void require_capability(int number, const char *name, const char *more)
{
    if (!has_capability(number))
        fail(EXIT_KERNEL, "%s is missing. In a systemd unit, set User= to an ordinary user without capabilities, or "
             "keep it in CapabilityBoundingSet and AmbientCapabilities%s.", name, more);
}

static int ptrace_scope(void)
{
    FILE *file = fopen("/proc/sys/kernel/yama/ptrace_scope", "re");
    int scope = file ? fgetc(file) - '0' : 0;
    if (file)
        fclose(file);
    return scope;
}

/* Without CAP_SYS_ADMIN the launcher enters a user namespace, where it has all capabilities. */
static void probe_capabilities(const struct options *options)
{
    if (options->network && ptrace_scope() == 3)
        fail(EXIT_KERNEL, "kernel.yama.ptrace_scope is 3, which denies pidfd_getfd. A door needs a lower value.");
    if (!has_capability(CAP_SYS_ADMIN))
        return;
    require_capability(CAP_SYS_TIME, "CAP_SYS_TIME, which a restart needs,", ", and set ProtectClock=no");
    if (options->network)
        require_capability(CAP_NET_ADMIN, "CAP_NET_ADMIN", "");
    if (options->network && ptrace_scope() == 2)
        require_capability(CAP_SYS_PTRACE, "CAP_SYS_PTRACE", "");
}

static void probe_mounts(const struct options *options)
{
    struct statvfs mount;
    if (statvfs(options->library, &mount) == 0 && (mount.f_flag & ST_NOEXEC))
        fail(EXIT_KERNEL, "%s is on a noexec mount. In a systemd unit with NoExecPaths, add the "
             "directory to ExecPaths.", options->library);
}

void probe_restrictions(const struct launch *launch, const struct options *options)
{
    probe_filters(options);
    if (options->restart) /* it reports by itself what it lacks */
        return;
    probe_limits(launch, options);
    probe_capabilities(options);
    probe_mounts(options);
}

/* A control group's rules also apply inside the group's network. */
void probe_loopback(void)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int stream = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int datagrams = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    own.sin_port = htons(49999);
    if (bind(stream, (struct sockaddr *)&own, sizeof own) != 0 && errno == EPERM)
        fail(EXIT_KERNEL, "a door has to bind any port in the group's network. In a systemd unit, remove "
             "SocketBindDeny.");
    if (sendto(datagrams, "", 0, 0, (struct sockaddr *)&own, sizeof own) < 0 && errno == EPERM)
        fail(EXIT_KERNEL, "packets on the group's loopback interface are denied. In a systemd unit with IPAddressDeny, "
             "add IPAddressAllow=localhost. With RestrictNetworkInterfaces, add lo.");
    close(stream);
    close(datagrams);
}
