/*
 * The root is a directory that the server has filled with copies of what the checkpoint names. Nothing else is mounted
 * in it but /proc, /sys and stateless devices. So no path leads to a file, lock, FIFO or socket of the real group.
 */
#define _GNU_SOURCE
#include "sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { NICENESS = 5, EXIT_BY_SIGNAL = 128 };

static void require(bool has_worked, const char *what)
{
    if (!has_worked)
        fail(EXIT_KERNEL, "the sandbox cannot be set up (%s): %s.", what, strerror(errno));
}

static bool put_text(const char *path, const char *text)
{
    int file = open(path, O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    bool is_written = write(file, text, strlen(text)) >= 0;
    close(file);
    return is_written;
}

static void map_to_itself(const char *path, unsigned id)
{
    char *line = NULL;
    require(asprintf(&line, "%u %u 1", id, id) > 0 && put_text(path, line), path);
    free(line);
}

/* True if that took a user namespace. */
static bool separate(void)
{
    const int wanted = CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC;
    uid_t user = geteuid();
    gid_t group = getegid();
    if (unshare(wanted) == 0)
        return false;
    require(unshare(CLONE_NEWUSER | wanted) == 0, "user, mount, PID and IPC namespaces");
    require(put_text("/proc/self/setgroups", "deny"), "/proc/self/setgroups");
    map_to_itself("/proc/self/uid_map", user);
    map_to_itself("/proc/self/gid_map", group);
    return true;
}

/* Standard input also ends when the server is killed. The other processes end with process 1. */
__attribute__((noreturn)) static void guard(pid_t first)
{
    int status = 0;
    struct pollfd waits[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                             {.fd = (int)syscall(SYS_pidfd_open, first, 0), .events = POLLIN}};
    require(waits[1].fd >= 0, "pidfd_open");
    while (poll(waits, 2, -1) < 0 && errno == EINTR)
        continue;
    kill(first, SIGKILL);
    waitpid(first, &status, 0);
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_BY_SIGNAL + WTERMSIG(status));
}

static void mount_kernel_files(void)
{
    static const char *const directories[] = {"proc", "sys", "dev", "dev/pts"};
    static const char *const devices[] = {"/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom",
                                          "/dev/tty"};
    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++)
        require(mkdir(directories[i], S_IRWXU) == 0 || errno == EEXIST, directories[i]);
    for (size_t i = 0; i < sizeof devices / sizeof *devices; i++)
        if (access(devices[i], F_OK) == 0) {
            close(open(devices[i] + 1, O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR));
            require(mount(devices[i], devices[i] + 1, NULL, MS_BIND, NULL) == 0, devices[i]);
        }
    require(mount("proc", "proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0, "/proc");
    require(mount("/sys", "sys", NULL, MS_BIND | MS_REC, NULL) == 0 || errno == ENOENT, "/sys");
    require(mount("trial", "dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "newinstance,ptmxmode=666") == 0, "/dev/pts");
    require(symlink("pts/ptmx", "dev/ptmx") == 0, "/dev/ptmx");
}

/* Moved over the old root, because the kernel gives no user namespace after a plain chroot. */
static void change_root(const char *root)
{
    require(mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0, "private mounts");
    require(mount(root, root, NULL, MS_BIND, NULL) == 0 && chdir(root) == 0, root);
    mount_kernel_files();
    require(mount(".", "/", NULL, MS_MOVE, NULL) == 0 && chroot(".") == 0 && chdir("/") == 0, "chroot");
}

void enter_sandbox(struct options *options)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct capabilities[2];
    require(syscall(SYS_capget, &header, capabilities) == 0, "capget");
    require(close_range(STDERR_FILENO + 1, ~0U, 0) == 0 && setsid() >= 0, "a session");
    put_text("/proc/self/oom_score_adj", "1000");
    if (prctl(PR_GET_SECCOMP) == 0) /* a unit's filter may kill for it */
        setpriority(PRIO_PROCESS, 0, NICENESS);
    (void)signal(SIGCHLD, SIG_DFL);

    bool has_gained_capabilities = separate();
    pid_t first = fork();
    require(first >= 0, "fork");
    if (first > 0)
        guard(first);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    change_root(options->sandbox);
    if (options->network == NETWORK_OF_MACHINE)
        enter_sandbox_network();
    else
        options->network = NETWORK_OWN; /* the restart makes one, and no door comes */
    /* The restart has to get by with what a real one has. */
    require(!has_gained_capabilities || syscall(SYS_capset, &header, capabilities) == 0, "capset");
}
