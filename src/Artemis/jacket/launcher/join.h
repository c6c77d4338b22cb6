/*
 * How a command joins a group that runs. 'jacket-run join' (join.c) asks process 1 (joiners.c) over a socket in the
 * group's folder, and that one starts it: so it is born into all namespaces, and nobody needs the right to enter them.
 * Then both exchange notices, as the outer process and process 1 do about the first program.
 */
#ifndef CCR_JACKET_JOIN_H
#define CCR_JACKET_JOIN_H

#include "launcher.h"
#include "../wire.h"

#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

enum { JOIN_VERSION = 1, STREAMS = 3, JOINERS_MOST = 256 };

/* Comes with descriptors: a launch record, then those standard streams that are open. */
struct join_request {
    uint32_t version;
    uint32_t open_streams; /* bit 0: standard input, and so on */
    uint32_t umask;
    uint32_t pid;          /* of the caller, outside */
    sigset_t ignored, blocked;
};

union join_control {
    struct cmsghdr head;
    char room[CMSG_SPACE((1 + STREAMS) * sizeof(int))];
};

/* join.c */
int join_group(char **arguments);

/* record.c */
void put_record(FILE *file, const struct launch *launch);

/* supervise.c: passes signals on until the end is told, and returns that; -1: the channel has ended without. */
int watch_signals_to_pass(sigset_t *users_mask);
int pass_signals_on(const struct options *options, int channel, int signals);

/* library.c. False: the library is an older Ccr's, which lacks that function. */
bool call_library(const struct options *options, const char *name, struct group_call *group);

/* joiners.c. The listener is -1 where the folder takes no socket. */
int joiners_listen(const struct options *options);
struct sockaddr_un join_address(const char *servers_socket);
/* Fills in what to wait for, JOINERS_MOST + 1 at most, and says how many; then acts on what poll has told. */
nfds_t joiners_waits(int listener, struct pollfd *waits);
void joiners_serve(const struct pollfd *waits, const struct options *options, struct group_call *group);
/* Process 1 has reaped somebody. */
void joiners_reaped(pid_t pid, int status);

#endif
