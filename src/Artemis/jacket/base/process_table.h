/*
 * What the server must know to tell a process's crash from an end that the group has wanted (ProcessWatch.cs). Each
 * process of a checkpoint has an entry, in the memory that all jackets share. ProcessTable.cs has the same layout.
 * No function here uses errno or other thread-local storage.
 */
#ifndef CCR_JACKET_PROCESS_TABLE_H
#define CCR_JACKET_PROCESS_TABLE_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#define PROCESS_TABLE_VERSION 1
#define PROCESS_TABLE_OFFSET (31U << 17U) /* the last 128 KiB */
#define PROCESSES_MAX 4096

enum process_role {
    ROLE_HELPER,
    ROLE_WORKER,   /* it has accepted a TCP connection, or was given one */
    ROLE_LISTENER, /* it has listened on a TCP port */
};

struct process_entry {
    uint32_t pid;
    uint32_t role;
    uint64_t from_group;   /* signals that the group has sent it */
    uint32_t from_outside; /* signals to end that it has handled */
    int32_t status;        /* as its parent's wait has told, or -1 */
};

struct process_table {
    uint32_t version;
    uint32_t count;
    uint64_t signals_handled; /* by any process */
    struct process_entry entries[PROCESSES_MAX];
};

/* At each checkpoint and restart of this process. */
void process_enter(void);
/* This process has the role if the descriptor is a TCP socket. */
void process_serves(int fd, enum process_role role);

/* Before a signal is sent. The target is that of kill. */
void process_signalling(int target, int number);
void process_signalling_by(int pidfd, int number);
void process_reaped(int pid, int status);

/*
 * SIGTERM, SIGINT, SIGQUIT, SIGABRT and the signals of faults. A handler for one must get SA_SIGINFO, and block the
 * jacket's signal. So no checkpoint has a shutdown that the table does not show.
 */
bool ends_from_outside(int number);
/* Whether no process of the group has sent it. Process 1 only passes signals on. */
bool is_from_outside(const siginfo_t *info);
/* The program has taken a signal. With a context, its handler is about to run, and the jacket's signal is unblocked. */
void process_signalled(int number, const siginfo_t *info, const void *context);

#endif
