/*
 * A checkpoint holds the files that are open at it. Of all others it is kept, in the group's folder "before", what they
 * were before the program changes them for the first time after a checkpoint; a restart puts that back.
 *
 * A note is a symbolic link that leads to the name that was changed; its own name says when and what (to the octet in
 * docs/internals/CHECKPOINT-FORMAT.md). A link is made in one step, and reaches the disk no later than the change that
 * follows it in the same file system's journal: so it costs no flush. A file that loses its name is kept by another
 * name, not by a copy; only what is changed in place is copied, once for each checkpoint.
 */
#define _GNU_SOURCE
#include "keep.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include "common.h"
#include "copies.h"
#include "fifo_writes.h"
#include "folders.h"
#include "identity.h"
#include "keep_metadata.h"
#include "keeper.h"
#include "known.h"
#include "note.h"
#include "outside.h"
#include "syscalls.h"
#include "text.h"
#include "writes.h"

static bool group_has(const char *name)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, name);
    return RAW(SYS_access, path, 0) == 0;
}

/* What stands under a name goes on existing; where another file system is in the way, a copy does, if one is needed. */
static bool keep_file(const struct found *there)
{
    return RAW(SYS_link, KEEPER->path, KEEPER->kept) == 0 || known_of_file(there, there->device) == KNOWN_WHOLE ||
           (S_ISREG(there->mode) && copy_apart());
}

static void keep_standing(int folder, const struct found *there)
{
    if (!find_name(folder))
        return lose();
    begin_note();
    if (!there)
        note("-nothing-", 0, 0);
    else if (!KEEPER->is_on || keep_file(there))
        note("-name-", there, there->mode & PERMISSIONS);
    else
        lose();
}

void keep_name(struct change *change, int folder, const char *path, enum name_change what)
{
    struct found there, above;
    if (!keep_is_recording())
        return;
    long error = find(folder, path, AT_SYMLINK_NOFOLLOW, &there);
    bool is_there = error == 0 && what != NAME_MADE;
    if (is_there && change->makes_file && S_ISLNK(there.mode))
        KEEPER->follows_link = (uint32_t)RAW(SYS_gettid);
    if ((error < 0 && error != -ENOENT) || what == (is_there ? NAME_GIVEN : NAME_TAKEN))
        return; /* the call will fail */
    if (is_there)
        keep_before_removal(folder, path, &there);
    if (is_there && S_ISDIR(there.mode))
        return what == NAME_TAKEN ? keep_folder(change, folder, path, &there) : (void)0;
    keeper_lock();
    if (split(path) && find(folder, KEEPER->above, 0, &above) == 0) {
        uint64_t name = known_name(above.device, KEEPER->name);
        /* Whatever is in a folder that was made since goes with it, but a folder that comes from elsewhere. */
        bool goes = what != NAME_FOR_OLD && known_of_file(&above, above.device);
        if (!goes && !known_of_file(&above, name)) {
            keep_standing(folder, is_there ? &there : 0);
            known_add_file(&above, name, KNOWN_WHOLE);
        }
    }
    if (is_there)
        known_before_removal(&there);
    keeper_unlock();
}

/* The reverse of device_of. */
static uint64_t stat_device(uint64_t device)
{
    uint64_t major = device >> 32, minor = (uint32_t)device;
    return (minor & 0xff) | (major << 8) | ((minor & ~0xffull) << 12);
}

static void keep_octets(int folder, const char *path, const struct found *file, bool goes_on)
{
    enum known known = known_of_file(file, file->device);
    if (known == KNOWN_WHOLE || (known == KNOWN_LENGTH && goes_on))
        return;
    bool is_held = writes_is_held(stat_device(file->device), file->inode);
    if (file->links && !is_held && find_path(folder, path) && !kernel_makes_it(KEEPER->path)) {
        begin_note();
        bool is_length = goes_on || !file->size || !KEEPER->is_on;
        if (!is_length && !copies_keep())
            lose();
        else if (note(is_length ? "-length-" : "-content-", file, file->size))
            RAW(SYS_utimensat, AT_FDCWD, KEEPER->note, file->times, AT_SYMLINK_NOFOLLOW);
    }
    known_add_file(file, file->device, goes_on && file->size ? KNOWN_LENGTH : KNOWN_WHOLE);
}

bool keep_opened(struct change *change, int folder, const char *path, int flags)
{
    struct found file;
    long error = find(folder, path, 0, &file);
    change->makes_file = error == -ENOENT && (flags & O_CREAT);
    if (change->makes_file)
        keep_name(change, folder, path, NAME_GIVEN);
    if (error < 0 || (flags & (O_CREAT | O_EXCL)) == (O_CREAT | O_EXCL))
        return true;
    if (S_ISFIFO(file.mode) && (flags & O_ACCMODE) != O_RDONLY)
        fifo_writes_expect(file.inode, writes_are_seen());
    if (S_ISFIFO(file.mode) && (flags & O_ACCMODE) == O_WRONLY)
        outside_pipe_opened(folder, path);
    struct tracked_file *tracked = flags & O_TRUNC ? writes_file(stat_device(file.device), file.inode) : 0;
    if (tracked)
        tracked->is_incomplete = 1;
    if (S_ISREG(file.mode) && keep_is_recording()) {
        bool goes_on = (flags & (O_ACCMODE | O_APPEND | O_TRUNC)) == (O_WRONLY | O_APPEND);
        keeper_lock();
        keep_octets(folder, path, &file, goes_on);
        keeper_unlock();
    }
    return S_ISREG(file.mode);
}

void keep_cut(int descriptor)
{
    char path[48];
    struct found file;
    if (!keep_is_recording() || find(descriptor, "", AT_EMPTY_PATH, &file) < 0 || !S_ISREG(file.mode))
        return;
    numbered_path(path, sizeof path, "/proc/thread-self/fd/", (uint64_t)descriptor, "");
    keeper_lock();
    keep_octets(AT_FDCWD, path, &file, false);
    keeper_unlock();
}

/* An open with O_CREAT has followed a dangling symbolic link, so the new name is known only now. */
static void keep_link_target(int descriptor)
{
    char path[48];
    if (KEEPER->follows_link != RAW(SYS_gettid))
        return;
    KEEPER->follows_link = 0;
    numbered_path(path, sizeof path, "/proc/thread-self/fd/", (uint64_t)descriptor, "");
    begin_note();
    if (find_path(AT_FDCWD, path))
        note("-nothing-", 0, 0);
}

void keep_made(int folder, const char *path)
{
    struct found file;
    if (!keep_is_recording() || find(folder, path, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW, &file) < 0)
        return;
    keeper_lock();
    if (KEEPER->follows_link && !*path)
        keep_link_target(folder);
    known_add_file(&file, file.device, KNOWN_WHOLE);
    known_add_file(&file, known_as_new(file.device), KNOWN_WHOLE);
    keeper_unlock();
}

/* As find has it. */
static uint64_t device_of(uint64_t device)
{
    return (uint64_t)major(device) << 32 | minor(device);
}

static bool make_folder(void)
{
    struct writer writer = in_folder(KEEPER->note);
    long made = RAW(SYS_mkdir, KEEPER->note, 0700);
    if (made < 0)
        return made == -EEXIST;
    write_text(&writer, "lost");
    struct kernel_timespec times[2] = {{0, UTIME_OMIT}, {0, 0}};
    long fd = RAW(SYS_openat, AT_FDCWD, KEEPER->note, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    RAW(SYS_utimensat, fd, 0, times, 0);
    RAW(SYS_close, fd);
    return true;
}

void keep_from_here(void)
{
    known_forget_all();
    if (!KEEPER->is_on)
        KEEPER->is_on = make_folder();
}

void keep_held(uint64_t inode, uint64_t device)
{
    keeper_lock();
    struct found file = {.inode = inode, .born_ns = clock_ns(CLOCK_REALTIME)};
    known_add_file(&file, device_of(device), KNOWN_WHOLE);
    keeper_unlock();
}

static void note_names_for_backup(void)
{
    char path[GROUP_PATH_BYTES];
    if (!group_has("has-backup") || !make_folder())
        return;
    KEEPER->notes_names = 1;
    in_group_folder(path, "before/complete");
    RAW(SYS_mknodat, AT_FDCWD, path, S_IFREG | 0600, 0);
}

void keep_if_begun(void)
{
    identity_map();
    fifo_writes_begin();
    if (KEEPER->round)
        return;
    in_folder(KEEPER->note);
    known_forget_all();
    KEEPER->is_on = RAW(SYS_access, KEEPER->note, 0) == 0;
    if (!KEEPER->is_on)
        note_names_for_backup();
}

void keep_unseen(void)
{
    struct change change = change_begin();
    if (change.is_held && keep_is_recording())
        lose();
    change_end(&change);
}
