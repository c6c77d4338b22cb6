#define _GNU_SOURCE
#include "renames.h"
#include <fcntl.h>
#include <sys/stat.h>
#include "keep.h"
#include "keeper.h"

void keep_renamed(struct change *change, struct name from, struct name to, bool exchanges)
{
    struct found moved, there;
    if (!keep_is_recording() || find(from.folder, from.path, AT_SYMLINK_NOFOLLOW, &moved) < 0)
        return;
    bool is_there = find(to.folder, to.path, AT_SYMLINK_NOFOLLOW, &there) == 0;
    bool goes = S_ISDIR(moved.mode), comes = exchanges && is_there && S_ISDIR(there.mode);
    if (goes && comes) {
        keep_move(change, "-exchanged-", &moved, from, to);
        keep_part(&there);
        return;
    }
    if (!goes)
        keep_name(change, from.folder, from.path, NAME_TAKEN);
    if (!comes)
        keep_name(change, to.folder, to.path, goes ? NAME_TAKEN : NAME_FOR_OLD);
    if (goes)
        keep_move(change, "-moved-", &moved, from, to);
    else if (comes)
        keep_move(change, "-moved-", &there, to, from);
}
