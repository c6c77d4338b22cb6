/* Memory that all jackets of a group share. Like the arena it is no part of a checkpoint: a restart begins it anew. */
#ifndef CCR_JACKET_COMMON_H
#define CCR_JACKET_COMMON_H

#include "arena.h"
#include "marks.h"
#include "socket_notes.h"
#include "text.h"

#define BOUND_MOST 256
#define SYSV_MOST 4096
#define HELD_MOST 4096
#define QUEUES_MOST 256
#define INPUTS_MOST 64
#define SOCKETS_KNOWN 65536
#define GROUP_PATH_BYTES 192

/* At a restart nobody goes beyond one of these before all have reached it. */
enum stage {
    STAGE_MADE,   /* every process has its id, parent and session */
    STAGE_JOINED, /* and its process group */
    STAGE_MOVED,  /* so have those that founded one group and went to another */
    STAGE_LOADED, /* helpers have gone: no id that a thread needs is taken */
    STAGE_BUILT,
    STAGE_COUNT,
};

enum sysv_kind { SYSV_MEMORY, SYSV_SEMAPHORES, SYSV_QUEUE };
enum sysv_use { SYSV_MADE = 1 /* by the group */, SYSV_HUGE = 2 /* SHM_HUGETLB */ };

/* A System V object that some process of the group has used. */
struct sysv_object {
    uint16_t kind;
    uint16_t use;
    int32_t id;
    uint32_t pid; /* the first that did */
};

/* What is added to a semaphore when the process ends. */
struct undo {
    uint32_t pid; /* 0: the place is free */
    int32_t id, number;
    int32_t amount;
};

/* A POSIX message queue that some process of the group has made. */
struct made_queue {
    uint64_t inode; /* 0: the place is free */
    char name[256];
};

enum held_step {
    HELD_WOKEN,     /* it was sent SIGCONT */
    HELD_AWAKE,     /* and has taken that away */
    HELD_TO_STOP,   /* its parent watches */
    HELD_STOPPING,
    HELD_CONTINUED, /* somebody else has sent SIGCONT: it does not stop */
    HELD_NO_MORE,
};

/* A member that is stopped, and runs the jacket's handler for the moment (save/stopped.h). */
struct held {
    uint32_t pid, parent;
    uint32_t signal; /* that stopped it, if its parent's wait is still to tell of that; else 0 */
    volatile uint32_t step;
};

/* A pipe or socket that the launcher gave for reading. */
struct input {
    uint64_t device, inode;
    int64_t fd;
};

struct common {
    uint32_t is_begun;
    volatile uint32_t is_holding;             /* process 1 has copies of the members' descriptors */
    volatile uint32_t claiming_first;         /* members that saved shared memory last time, until they have looked */
    volatile uint32_t claimers_done;          /* changes when a member has made its claims */
    volatile uint32_t stages_passed;
    volatile uint32_t arrived[STAGE_COUNT];
    volatile uint32_t has_failed;             /* a process could not be built anew */
    uint64_t processors[16];                  /* of the launcher: a thread that has chosen no others runs on all */
    uint64_t stdio_device[3], stdio_inode[3]; /* what the launcher gave as 0, 1 and 2 */
    uint32_t sysv_count, has_more_sysv;       /* under the keeper's lock */
    struct sysv_object sysv[SYSV_MOST];
    uint32_t undo_count, queue_count;
    struct undo undos[SYSV_MOST];
    struct made_queue queues[QUEUES_MOST];
    uint8_t accepts_by_hook[SOCKETS_KNOWN];   /* by the inode of a UNIX listener (save/unaccepted.h) */
    uint8_t hides_messages[SOCKETS_KNOWN];    /* and of another UNIX socket (save/messages.c) */
    uint32_t socket_notes[SOCKETS_KNOWN];     /* these three: base/socket_notes.h */
    uint32_t has_aliases;
    struct socket_alias aliases[ALIASES_MOST];
    uint32_t has_own_network;
    uint32_t has_ccr, has_left_group;         /* these and the ports: before/ccr_guard.h */
    uint8_t listens_on[UINT16_MAX + 1];
    uint32_t needs_cut;                       /* the last one had what only process 1 can save */
    volatile uint32_t held_count, held_round;
    struct held held[HELD_MOST];
    uint32_t marks_round;                     /* each cut closes one of the two, and begins the other anew */
    struct marks marks[2];
    uint32_t bound_count;
    struct {
        uint64_t socket;
        char folder[248];
    } bound[BOUND_MOST];
    uint32_t has_surveyed_inputs, input_count; /* these and the list: save/inputs.h */
    struct input inputs[INPUTS_MOST];
    int32_t landlock_room;                    /* for rulesets, at the launch. 0: not measured yet, -1: none */
    uint32_t allows_landlock;
    uint32_t command_has_executed;            /* another program has replaced the one that was launched */
    uint64_t pid_namespace;                   /* this and the rest: base/supervision.h */
    volatile uint32_t expects_supervisor, has_supervisor;
    volatile uint32_t requests, requests_served, reports_loss, wants_tracer;
    int32_t tracing;                          /* 1: possible, -1: forbidden, 0: not tried yet */
    uint16_t connecting_to[UINT16_MAX + 1];   /* by port: before/tcp_peers.h */
    uint64_t udp_ports[1024];                 /* as bits. These three: before/udp_peers.h */
    uint32_t has_sent_datagram, has_connected_udp;
};

#define COMMON ((struct common *)table(SCRATCH_COMMON)->data)

/* Maps it, and the keeper. may_begin: this may be the first jacket since the launch. */
bool common_map(bool may_begin);

/* A name in the group's folder, which is where the server's socket is; to has GROUP_PATH_BYTES. */
struct writer in_group_folder(char *to, const char *name);
/* The name under which all processes of a restart find what was this file. */
void common_name(char *to, uint64_t device, uint64_t inode);

/* As futex_wait and futex_wake_all, between processes. True: the time is over. */
bool common_wait(volatile uint32_t *word, uint32_t value, uint64_t wait_ns);
void common_wake(volatile uint32_t *word);
/* Waits until process 1 has seen all arrive. */
void common_meet(enum stage stage);

/* The inode of this process's PID namespace, or 0. */
uint64_t pid_namespace(void);

/* Whether a process or thread is gone, or a zombie. */
bool has_ended(uint32_t id);

#endif
