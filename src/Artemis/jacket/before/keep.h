/* What files were before the program changes them: told by the hooks, and by each checkpoint. */
#ifndef CCR_JACKET_KEEP_H
#define CCR_JACKET_KEEP_H

#include "change.h"

enum name_change {
    NAME_TAKEN,   /* whatever it leads to loses it */
    NAME_GIVEN,   /* to something new */
    NAME_FOR_OLD, /* given to something that may be old */
    NAME_MADE,    /* was given to something new a moment ago */
};
void keep_name(struct change *change, int folder, const char *path, enum name_change what);

/* Before an open that may change something; false: it is no plain file, and opening it may take long. */
bool keep_opened(struct change *change, int folder, const char *path, int flags);

/* Before an open file is cut. */
void keep_cut(int descriptor);

/* What was made a moment ago, by its name, or "" and a descriptor: nothing of it has to be kept. */
void keep_made(int folder, const char *path);

/* Before a program is executed whose changes no hook will see: a restart owns to that. */
void keep_unseen(void);

/* All stand: from now on it is kept what this checkpoint would have to go back to. */
void keep_from_here(void);
/* The checkpoint holds this file whole. */
void keep_held(uint64_t inode, uint64_t device);

/* At the start and after a restart: goes on with it where the group has a checkpoint. */
void keep_if_begun(void);

#endif
