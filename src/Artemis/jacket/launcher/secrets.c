/*
 * Hides the node's keys and passwords in the group's mount namespace. The rest of its directory stays visible, because
 * a restarted manager creates its socket anew. The kernel drops a mount whose file is replaced from outside, so the
 * outer process watches the directory, and hides each new file.
 */
#define _GNU_SOURCE
#include "launcher.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const secrets[] = {"tls", "databases.json", "cluster.json"};

/* What is hidden already has no permissions, or is a device. */
static int hide(const char *path)
{
    struct stat file;
    if (stat(path, &file) != 0 || S_ISCHR(file.st_mode) || !(file.st_mode & ACCESSPERMS))
        return 0;
    if (S_ISDIR(file.st_mode))
        return mount("hidden", path, "tmpfs", MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0");
    return mount("/dev/null", path, NULL, MS_BIND, NULL);
}

int hide_secrets(const struct options *options)
{
    int error = 0;
    for (size_t i = 0; options->node && i < sizeof secrets / sizeof *secrets; i++) {
        char *path = join(options->node, "/", secrets[i]);
        if (hide(path) != 0 && errno != ENOENT) {
            error = errno;
            warn("%s cannot be hidden from the program: %s.", path, strerror(error));
        }
        free(path);
    }
    return error;
}

int watch_secrets(const struct options *options)
{
    if (!options->node)
        return -1;
    int watch = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (watch < 0 || (inotify_add_watch(watch, options->node, IN_CREATE | IN_MOVED_TO) < 0 && errno != ENOENT))
        warn("keys that are put into %s from now on cannot be hidden (inotify: %s).", options->node, strerror(errno));
    hide_secrets(options);
    return watch;
}

void hide_new_secrets(const struct options *options, int watch)
{
    char events[4096];
    while (read(watch, events, sizeof events) > 0)
        continue;
    hide_secrets(options);
}
