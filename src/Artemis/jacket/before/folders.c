/*
 * Folders that are moved and removed. Notes lead to what is in a folder by the path that it has at that time, so a
 * restart, which goes back note by note, needs each folder where it was then. So every move is noted, however often a
 * name has changed already, and every removal but that of a folder that was made since the checkpoint and had no part
 * in any move.
 */
#define _GNU_SOURCE
#include "folders.h"
#include <fcntl.h>
#include <sys/stat.h>
#include "keeper.h"
#include "known.h"
#include "syscalls.h"

void keep_folder(struct change *change, int folder, const char *path, const struct found *there)
{
    keeper_lock();
    if (known_of_file(there, there->device) != KNOWN_WHOLE && split(path)) {
        begin_note();
        if (find_name(folder))
            note_of(change, "-folder-", there, there->mode & PERMISSIONS);
        else
            lose();
    }
    known_before_removal(there);
    keeper_unlock();
}

static void has_part(const struct found *folder)
{
    if (known_of_file(folder, folder->device) == KNOWN_WHOLE)
        known_add_file(folder, folder->device, KNOWN_MOVED);
}

/* The whole name to KEEPER->path; its folder has a part in the move. False: the call will fail, or it is lost. */
static bool find_part(struct name name)
{
    struct found above;
    if (!split(name.path) || find(name.folder, KEEPER->above, 0, &above) < 0)
        return false;
    has_part(&above);
    bool is_found = find_name(name.folder);
    if (!is_found)
        lose();
    return is_found;
}

void keep_move(struct change *change, const char *what, const struct found *moved, struct name from,
                      struct name to)
{
    keeper_lock();
    has_part(moved);
    begin_note();
    if (find_part(to)) {
        if (RAW(SYS_symlink, KEEPER->path, KEEPER->kept) < 0)
            lose();
        else if (find_part(from))
            note_of(change, what, moved, 0);
    }
    keeper_unlock();
}

void keep_part(const struct found *folder)
{
    keeper_lock();
    has_part(folder);
    keeper_unlock();
}
