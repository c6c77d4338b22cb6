/*
 * The outer process: the one that a shell knows. The terminal's signals reach the program by themselves, as it is in
 * the same process group; those that are sent to this process are passed on; and it ends as the program ends.
 * Stopping and continuing (job control) is left to the kernel, which does it to the whole group.
 */
#define _GNU_SOURCE
#include "join.h"
#include "network.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* Ignored signals stay ignored (nohup), those of job control act by themselves, and our own is the server's to send. */
static void choose_signals(sigset_t *passed_on)
{
    static const int left[] = {SIGKILL, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGCHLD, JACKET_SIGNAL};
    sigfillset(passed_on);
    for (size_t i = 0; i < sizeof left / sizeof *left; i++)
        sigdelset(passed_on, left[i]);
    for (int number = 1; number <= SIGRTMAX; number++) {
        struct sigaction action;
        if (sigaction(number, NULL, &action) != 0 || action.sa_handler == SIG_IGN)
            sigdelset(passed_on, number);
    }
}

static void tell_signal(int channel, int signals)
{
    struct signalfd_siginfo seen;
    if (read(signals, &seen, sizeof seen) != sizeof seen)
        return;
    struct notice notice = {
        .kind = NOTICE_SIGNAL, .signal = (int32_t)seen.ssi_signo, .code = seen.ssi_code,
        .value = (int64_t)seen.ssi_ptr,
    };
    send(channel, &notice, sizeof notice, MSG_NOSIGNAL);
}

static int status_of(pid_t init)
{
    int status;
    while (waitpid(init, &status, 0) < 0)
        if (errno != EINTR)
            return EXIT_SYSTEM;
    reap_porter();
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int pass_signals_on(const struct options *options, int channel, int signals)
{
    struct pollfd waits[] = {
        {.fd = channel, .events = POLLIN},
        {.fd = signals, .events = POLLIN},
        {.fd = watch_secrets(options), .events = POLLIN},
        {.fd = input_events(), .events = POLLIN},
        {.fd = input_reads(), .events = POLLIN},
        {.fd = watch_host_files(options), .events = POLLIN},
    };
    for (;;) {
        struct notice notice;
        if (poll(waits, sizeof waits / sizeof *waits, -1) < 0)
            continue;
        if (waits[3].revents || waits[4].revents)
            record_inputs(options);
        if (waits[0].revents) {
            ssize_t got = recv(channel, &notice, sizeof notice, 0);
            if (got >= 0 || errno != ECONNRESET) /* that only says that a signal came too late */
                return got == sizeof notice ? notice.signal : -1;
        }
        if (waits[1].revents)
            tell_signal(channel, signals);
        if (waits[2].revents)
            hide_new_secrets(options, waits[2].fd);
        if (waits[5].revents)
            cover_new_host_files(options, waits[5].fd);
    }
}

int watch_signals_to_pass(sigset_t *users_mask)
{
    sigset_t passed_on, blocked;
    choose_signals(&passed_on);
    blocked = passed_on;
    sigaddset(&blocked, SIGCHLD);
    sigaddset(&blocked, JACKET_SIGNAL);
    sigprocmask(SIG_BLOCK, &blocked, users_mask);
    sigdelset(users_mask, JACKET_SIGNAL);
    return signalfd(-1, &passed_on, SFD_CLOEXEC);
}

int supervise(const struct launch *launch, const struct options *options)
{
    int channels[2];
    sigset_t users_mask;
    int signals = watch_signals_to_pass(&users_mask);
    if (signals < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, channels) != 0)
        fail(EXIT_SYSTEM, "no descriptors: %s.", strerror(errno));
    pid_t init = fork();
    if (init < 0)
        fail(EXIT_KERNEL, "the first process of the new namespace cannot be made: %s.", strerror(errno));
    if (init == 0) {
        close(channels[0]);
        close(input_events());
        close(input_reads());
        run_init(launch, options, channels[1], &users_mask);
    }
    close(channels[1]);
    porter_follows(init);
    signal(SIGCHLD, SIG_DFL);
    int status = pass_signals_on(options, channels[0], signals);
    return status < 0 ? status_of(init) : status; /* all have ended, or the user does not wait for the rest */
}
