#define _GNU_SOURCE
#include "inputs.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include "common.h"
#include "joined_streams.h"
#include "names.h"
#include "syscalls.h"
#include "text.h"

static bool is_input(int64_t fd, uint32_t mode)
{
    uint16_t family;
    long flags = RAW(SYS_fcntl, fd, F_GETFL);
    if (flags < 0 || (flags & O_PATH) || (flags & O_ACCMODE) == O_WRONLY)
        return false;
    return S_ISFIFO(mode) || (S_ISSOCK(mode) && RAW(SYS_getpeername, fd, &family, &(uint32_t){sizeof family}) == 0);
}

/* A socket is open in both directions, also the journal's. */
static bool is_output(const struct stat *file)
{
    for (int fd = 1; fd < 3; fd++)
        if (COMMON->stdio_device[fd] == file->st_dev && COMMON->stdio_inode[fd] == file->st_ino)
            return true;
    return false;
}

static bool survey_one(uint32_t fd, void *unused)
{
    (void)unused;
    struct stat file = {0};
    if (COMMON->input_count < INPUTS_MOST && RAW(SYS_fstat, fd, &file) == 0 && is_input(fd, file.st_mode) &&
        (fd == 0 || !is_output(&file)))
        COMMON->inputs[COMMON->input_count++] = (struct input){file.st_dev, file.st_ino, fd};
    return true;
}

void inputs_survey(bool is_restart)
{
    if (COMMON->has_surveyed_inputs)
        return;
    COMMON->has_surveyed_inputs = 1;
    if (is_restart) {
        survey_one(0, 0);
        return;
    }
    each_number_in("/proc/self/fd", survey_one, 0);
}

static int64_t given_as(const struct descriptor *descriptor)
{
    for (uint32_t i = 0; i < COMMON->input_count; i++)
        if (COMMON->inputs[i].inode == descriptor->inode && COMMON->inputs[i].device == descriptor->device)
            return COMMON->inputs[i].fd;
    return is_joined_input(descriptor) ? 0 : -1;
}

/* The launcher's record goes into the checkpoint, so that a backup has it too. */
static bool has_carried_data(const struct descriptor *descriptor)
{
    char link[GROUP_PATH_BYTES];
    struct stat file;
    struct writer writer = in_group_folder(link, CARRIED_RECORD);
    write_number(&writer, descriptor->inode, 16);
    return RAW(SYS_newfstatat, AT_FDCWD, link, &file, AT_SYMLINK_NOFOLLOW) == 0;
}

void input_save(struct descriptor *descriptor)
{
    int64_t number = given_as(descriptor);
    bool is_fifo = S_ISFIFO(descriptor->mode) && string_at(descriptor->path)[0] == '/';
    if ((number < 0 && !is_fifo) || !is_input(descriptor->fd, descriptor->mode))
        return;
    int unread = 0;
    struct pollfd end = {(int)descriptor->fd, POLLRDHUP, 0};
    RAW(SYS_poll, &end, 1, 0); /* first: nothing arrives after the end */
    RAW(SYS_ioctl, descriptor->fd, FIONREAD, &unread);
    descriptor->input = (uint32_t)(number + 1);
    descriptor->input_state = (end.revents & (POLLHUP | POLLRDHUP) ? INPUT_CLOSED : 0) |
                              (unread > 0 ? INPUT_UNREAD : 0) |
                              (number >= 0 && has_carried_data(descriptor) ? INPUT_CARRIED : 0);
}
