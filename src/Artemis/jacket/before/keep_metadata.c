/*
 * A record holds only what its call changes, so a restart leaves other programs' changes alone. MetadataUndo.cs reads
 * it. A symbolic link needs no flush, so only the value of an extended attribute goes into a file.
 */
#define _GNU_SOURCE
#include "keep_metadata.h"
#include <fcntl.h>
#include <sys/stat.h>
#include "keeper.h"
#include "known.h"
#include "spare.h"

enum { NAME_BYTES = 256, TEXT_BYTES = NAME_BYTES + 16, LIST_BYTES = 2048 };

static long find_target(const struct metadata_call *call, struct found *file)
{
    return find(call->descriptor, call->path ?: "", AT_EMPTY_PATH | (call->flags & AT_SYMLINK_NOFOLLOW), file);
}

/* To KEEPER->path. */
static bool find_target_path(const struct metadata_call *call, const struct found *file)
{
    char own[48];
    if (call->path && *call->path)
        return S_ISLNK(file->mode) ? split(call->path) && find_name(call->descriptor)
                                   : find_path(call->descriptor, call->path);
    numbered_path(own, sizeof own, "/proc/thread-self/fd/", (uint64_t)call->descriptor, "");
    return find_path(AT_FDCWD, call->descriptor == AT_FDCWD ? "." : own);
}

static bool keep_numbers(const char *word, const uint64_t *numbers, unsigned count)
{
    char text[TEXT_BYTES];
    struct writer writer = write_to(text, sizeof text);
    write_text(&writer, word);
    for (unsigned i = 0; i < count; i++) {
        write_text(&writer, " ");
        write_number(&writer, numbers[i], 10);
    }
    return RAW(SYS_symlink, text, KEEPER->kept) == 0;
}

static bool keep_absence(const char *name)
{
    char text[TEXT_BYTES];
    struct writer writer = write_to(text, sizeof text);
    write_text(&writer, "absent ");
    write_text(&writer, name);
    return RAW(SYS_symlink, text, KEEPER->kept) == 0;
}

static bool keep_attribute(const char *name)
{
    long value_bytes =
        RAW(SYS_lgetxattr, KEEPER->path, name, KEEPER->attribute + NAME_BYTES, sizeof KEEPER->attribute - NAME_BYTES);
    if (value_bytes == -ENODATA || value_bytes == -EOPNOTSUPP)
        return keep_absence(name);
    if (value_bytes < 0)
        return false;
    size_t name_bytes = text_length(name) + 1;
    char *start = KEEPER->attribute + NAME_BYTES - name_bytes;
    copy_octets(start, name, name_bytes);
    long bytes = (long)name_bytes + value_bytes;
    long kept = RAW_SPARE(SYS_openat, AT_FDCWD, KEEPER->kept, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool is_kept = RAW(SYS_write, kept, start, bytes) == bytes && RAW(SYS_fdatasync, kept) == 0;
    RAW(SYS_close, kept);
    return is_kept;
}

static bool keep_value(const struct metadata_call *call, const struct found *file)
{
    const struct kernel_timespec *times = file->times;
    switch (call->aspect) {
    case METADATA_OWNER:
        return keep_numbers("owner", (const uint64_t[]){file->user, file->group}, 2);
    case METADATA_TIMES:
        return keep_numbers("times", (const uint64_t *)times, 4);
    case METADATA_ATTRIBUTE:
        return keep_attribute(call->attribute);
    default:
        return true;
    }
}

static uint64_t key_of(const struct metadata_call *call, const struct found *file)
{
    const char aspect[] = {'/', (char)('0' + call->aspect), 0};
    return known_name(known_name(file->device, aspect), call->aspect == METADATA_ATTRIBUTE ? call->attribute : "");
}

static bool can_keep(const struct metadata_call *call, const struct found *file)
{
    bool is_named = call->aspect != METADATA_ATTRIBUTE ||
                    (call->attribute && text_length(call->attribute) < NAME_BYTES);
    return is_named && file->links && (S_ISREG(file->mode) || S_ISDIR(file->mode) || S_ISLNK(file->mode));
}

struct kept_metadata keep_metadata(struct change *change, struct metadata_call call)
{
    struct kept_metadata kept = {.call = call};
    const struct found *file = &kept.file;
    if (!change->is_held || !keep_is_recording() || find_target(&call, &kept.file) < 0 || !can_keep(&call, file))
        return kept;
    uint64_t key = key_of(&call, file);
    keeper_lock();
    if (!known_of_file(file, known_as_new(file->device)) && !known_of_file(file, key) &&
        find_target_path(&call, file) && !kernel_makes_it(KEEPER->path)) {
        bool is_undone = KEEPER->is_on && call.aspect != METADATA_LINKS;
        kept.key = key;
        begin_note();
        kept.is_lost = is_undone && !keep_value(&call, file);
        if (!kept.is_lost)
            note_of(change, "-metadata-", file, is_undone ? file->mode : 0);
    }
    keeper_unlock();
    return kept;
}

/* Every change of the permissions has its record: a restart needs them to undo what was written in between. */
void keep_metadata_done(struct change *change, const struct kept_metadata *kept, bool has_succeeded)
{
    struct found now;
    if (!kept->key)
        return;
    bool is_rights = kept->call.aspect == METADATA_RIGHTS && KEEPER->is_on;
    if (!has_succeeded || (is_rights && find_target(&kept->call, &now) == 0 && now.mode == kept->file.mode))
        return change_failed(change);
    keeper_lock();
    if (kept->is_lost)
        lose();
    if (!is_rights)
        known_add_file(&kept->file, kept->key, KNOWN_WHOLE);
    keeper_unlock();
}

static void keep_at_once(struct metadata_call call)
{
    struct change change = {.is_held = true}; /* by the caller */
    struct kept_metadata kept = keep_metadata(&change, call);
    keep_metadata_done(&change, &kept, true);
}

void keep_linked(int directory, const char *path, int flags)
{
    int follows = flags & AT_SYMLINK_FOLLOW ? 0 : AT_SYMLINK_NOFOLLOW;
    keep_at_once((struct metadata_call){METADATA_LINKS, directory, path, follows, 0});
}

void keep_before_removal(int directory, const char *path, const struct found *file)
{
    char names[LIST_BYTES];
    if (!KEEPER->is_on || !(S_ISDIR(file->mode) || S_ISREG(file->mode)))
        return;
    keeper_lock();
    bool is_old = !known_of_file(file, known_as_new(file->device));
    long bytes = is_old && find_path(directory, path) ? RAW(SYS_llistxattr, KEEPER->path, names, sizeof names) : 0;
    if (bytes == -ERANGE)
        lose();
    keeper_unlock();
    for (const char *name = names; name < names + bytes; name += text_length(name) + 1)
        if (text_starts(name, "user.") || text_starts(name, "system.posix_acl_"))
            keep_at_once((struct metadata_call){METADATA_ATTRIBUTE, directory, path, 0, name});
    if (is_old && S_ISDIR(file->mode) && (file->user || file->group) && RAW(SYS_geteuid) == 0)
        keep_at_once((struct metadata_call){METADATA_OWNER, directory, path, 0, 0});
}
