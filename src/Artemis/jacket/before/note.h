/* Writing down what was there; all of it under the keeper's lock but find. */
#ifndef CCR_JACKET_NOTE_H
#define CCR_JACKET_NOTE_H

#include <stdbool.h>
#include <stdint.h>
#include "change.h"
#include "syscalls.h"
#include "text.h"

#define PERMISSIONS 07777

/* What the kernel says of a file: its time of birth tells it from a later one with the same number. */
struct found {
    uint64_t inode;
    uint64_t device;
    uint64_t born_ns; /* 0: the file system keeps none */
    uint64_t size;
    uint32_t mode;
    uint32_t links;
    uint32_t user, group;
    struct kernel_timespec times[2]; /* of access and of modification */
};
long find(int folder, const char *path, int flags, struct found *found);

/* Whether it is in /proc or /sys. */
bool kernel_makes_it(const char *path);

/* Splits a name into folder and last part, in KEEPER; false: it cannot be given or taken ("/", ".."). */
bool split(const char *path);

/* The name that was split, in the kernel's words, to KEEPER->path. */
bool find_name(int folder);

/* The name by which the kernel knows a file or folder, to KEEPER->path; its length, 0: there is none. */
uint64_t find_path(int folder, const char *path);

/* A note has a time of its own. What it keeps goes to KEEPER->kept before it is written. */
void begin_note(void);

/* "TIME-WHAT-INODE-BORN-VALUE", leading to KEEPER->path; false: it could not be written, and is lost. */
bool note(const char *what, const struct found *of, uint64_t value);

/* The same for a change that has to be forgotten if its call fails. */
void note_of(struct change *change, const char *what, const struct found *of, uint64_t value);

/* What could not be kept is owned to: the time of a file says until when a restart cannot be whole. */
void lose(void);
/* The same without help from process 1. False: this process cannot reach the group's directory. */
bool record_loss(void);

/* "GROUP/before/", and what follows; the group's folder is where the server's socket is. */
struct writer in_folder(char *to);

#endif
