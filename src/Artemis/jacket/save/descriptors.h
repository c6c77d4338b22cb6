/* Open descriptors, and the files behind them whose content belongs to a checkpoint. */
#ifndef CCR_JACKET_DESCRIPTORS_H
#define CCR_JACKET_DESCRIPTORS_H

#include <stdbool.h>
#include <stdint.h>
#include "socket_notes.h"
#include "socket_options.h"

enum descriptor_type {
    DESCRIPTOR_FILE = 1,   /* opened again by its path, or by its capture's */
    DESCRIPTOR_INHERITED,  /* what the launcher gave as 0, 1 or 2, and gives again */
    DESCRIPTOR_PIPE,       /* both ends in this process, or named */
    DESCRIPTOR_LOST_PIPE,  /* the other end is in another process: it comes back closed, with what was in it */
    DESCRIPTOR_EVENTFD,
    DESCRIPTOR_EPOLL,
    DESCRIPTOR_SIGNALFD,
    DESCRIPTOR_TIMERFD,
    DESCRIPTOR_INOTIFY,
    DESCRIPTOR_LISTENER,
    DESCRIPTOR_SOCKET,     /* not connected: made again and bound again */
    DESCRIPTOR_PAIR,       /* connected sockets, both ends in this process */
    DESCRIPTOR_LOST_SOCKET,
    DESCRIPTOR_CONNECTION, /* TCP within this machine: the other end is here too, or has sent its last */
    DESCRIPTOR_MASTER,     /* of a pseudo-terminal */
    DESCRIPTOR_TTY,      /* whose master is its peer */
    DESCRIPTOR_LOST_TERMINAL, /* its master is outside the group, or closed: it comes back hung up */
    DESCRIPTOR_QUEUE,      /* POSIX messages */
    DESCRIPTOR_OF_PROCESS, /* in a cut: a file of /proc/PID or a pidfd, which can be opened only when all are built */
    DESCRIPTOR_REMOVED_FOLDER, /* its path is that of its nearest ancestor that is not removed */
};

#define ADDRESS_BYTES 128

/* TCGETS2 and TCSETS2 with struct termios2, whose header does not go together with the C library's. */
#define TERMINAL_GET 0x802c542au
#define TERMINAL_SET 0x402c542bu
#define TERMINAL_BYTES 44

/* One of SECTION_DESCRIPTORS, sorted by file, so that those of one file are next to each other. */
struct descriptor {
    uint64_t device;
    uint64_t inode;
    int64_t fd;
    uint64_t position;
    uint64_t size;
    int64_t mtime_ns;
    uint64_t raw_device;
    int32_t same_as;       /* the descriptor whose open file this one shares, or -1 */
    uint32_t type;
    uint32_t flags;        /* O_*, without O_CLOEXEC */
    uint32_t close_on_exec;
    uint32_t path;         /* in SECTION_STRINGS */
    uint32_t capture;      /* 1 + index in SECTION_CAPTURES, or 0 */
    uint32_t mode;         /* st_mode */
    uint32_t links;
    int32_t peer;          /* pair: the descriptor at the other end */
    int32_t inherited;     /* 0, 1 or 2 */
    uint64_t channel;      /* where its content stands in SECTION_CHANNELS */
    uint64_t channel_length;
    uint64_t values[4];    /* eventfd: count, semaphore. timerfd: clock, ticks, left, interval (ns). signalfd: mask.
                              pidfd: the process, or 0 if that was reaped. File of /proc/PID: that its owner has ended.
                              removed directory: its removed_levels.
                              pipe: capacity, that it is a FIFO's reader which has had no writer yet.
                              terminal: the process group in the foreground.
                              Tty: at [1], that it is not hung up. queue: most messages, most octets of one.
                              UNIX: inode of its peer, descriptors on their way, whether a hook accepts */
    uint32_t domain, socket_type, protocol, address_length;
    uint32_t reuse_address, reuse_port, only_v6, notes; /* enum socket_note */
    uint8_t address[ADDRESS_BYTES];      /* of a terminal: its settings */
    uint8_t peer_address[ADDRESS_BYTES]; /* datagrams: where they go */
    uint32_t peer_length;
    uint32_t folder;         /* UNIX: from where it was bound by a relative name, in SECTION_STRINGS */
    uint32_t name_now;       /* UNIX: the name of its file, where that is another one now */
    uint32_t name_mode;      /* UNIX: the rights of that file */
    uint32_t shut;           /* 1 for reading, 2 for writing */
    uint32_t settime_flags;  /* timerfd: TFD_TIMER_ABSTIME */
    int32_t owner[2];        /* who gets its signals: F_SETOWN_EX */
    int32_t owner_signal;    /* F_SETSIG */
    uint32_t seals;          /* memfd */
    uint32_t input;          /* 1 + the number as which the group has inherited it (inputs.h), or 0 */
    uint32_t input_state;    /* enum input_state, also of a FIFO */
    struct socket_options options;
    struct socket_alias alias;
};

/* SECTION_LOCKS. */
enum lock_kind { LOCK_POSIX = 1, LOCK_OPEN_FILE = 2, LOCK_WHOLE_FILE = 3 };
struct saved_lock {
    uint64_t start;
    uint64_t length; /* 0: to the end of the file */
    int32_t fd;
    uint32_t kind;
    uint32_t exclusive;
    uint32_t region; /* 1 + index in SECTION_REGIONS if only that mapping holds it; fd is -1 then */
};

/* SECTION_WATCHES: of epoll and of inotify. */
struct watch {
    uint64_t data;   /* epoll: the program's. inotify: inode */
    uint64_t inode;  /* epoll: of what is watched */
    uint64_t device; /* inotify */
    int32_t fd;
    int32_t target;  /* epoll: descriptor. inotify: the watch's number */
    uint32_t events;
    uint32_t path;   /* inotify: in SECTION_STRINGS */
    int64_t through; /* epoll: a descriptor of the watched file, where the target is none any more; else -1.
                        inotify: a descriptor of the watched file, if that has no name; else -1 */
    uint64_t added_by; /* epoll, in a cut: the member that has to add it itself, or 0 */
};

bool descriptors_save(void);
/* Its first and last step: between them SECTION_DESCRIPTORS is filled with numbers. */
void descriptors_clear(void);
bool descriptors_describe(void);
/* After the memory map was read: which files belong to the checkpoint. */
bool captures_save(void);
/* And the locks that only a mapping holds. */
bool mapped_locks_save(void);
/* Tells the keeper which files the checkpoint holds. */
void captures_tell(void);

#endif
