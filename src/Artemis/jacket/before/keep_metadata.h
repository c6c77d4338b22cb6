/* Keeps a file's permissions, owner, times or extended attribute, before a call of the program changes them. */
#ifndef CCR_JACKET_KEEP_METADATA_H
#define CCR_JACKET_KEEP_METADATA_H

#include "note.h"

enum metadata_aspect { METADATA_RIGHTS, METADATA_OWNER, METADATA_TIMES, METADATA_ATTRIBUTE, METADATA_LINKS };

struct metadata_call {
    enum metadata_aspect aspect;
    int descriptor;
    const char *path; /* null: the descriptor's file */
    int flags;
    const char *attribute; /* read only for METADATA_ATTRIBUTE */
};

struct kept_metadata {
    struct metadata_call call;
    struct found file;
    uint64_t key; /* for known.h; 0: the call needs no record */
    bool is_lost; /* the old value could not be kept, which matters only if the call succeeds */
};

/* These two stand around the call, within its change. A call that has changed nothing leaves no record. */
struct kept_metadata keep_metadata(struct change *change, struct metadata_call call);
void keep_metadata_done(struct change *change, const struct kept_metadata *kept, bool has_succeeded);

/* Before a file gets another hard link, with the flags of linkat. A backup needs both names. */
void keep_linked(int directory, const char *path, int flags);
/* Before a name is removed or replaced. A restart recreates a directory, and a file of another file system. */
void keep_before_removal(int directory, const char *path, const struct found *file);

#endif
