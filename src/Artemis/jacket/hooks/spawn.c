/* These execute a program inside the C library, where the hooks of exec do not reach. It wears the jacket too. */
#define _GNU_SOURCE
#include "keep.h"
#include "next_program.h"
#include "preload.h"
#include "syscalls.h"
#include "real.h"

#include <alloca.h>
#include <string.h>

/* A file action, as glibc has laid it out since 2.29. */
struct action {
    enum { ACTION_OPEN = 2, ACTION_CHDIR, ACTION_FCHDIR } kind;
    union {
        struct {
            int descriptor;
            const char *path;
            int flags;
            mode_t mode;
        };
        const char *folder;
    };
};

/* The child opens these before it has a jacket. Returns the directory that it ends up in. */
static int keep_what_is_opened(const posix_spawn_file_actions_t *actions)
{
    const struct action *action = (const struct action *)actions->__actions;
    struct change change = change_begin();
    long folder = AT_FDCWD;
    for (int left = actions->__used; change.is_held && left; left--, action++) {
        long before = folder;
        if (action->kind == ACTION_OPEN && (action->flags & (O_ACCMODE | O_CREAT | O_TRUNC)))
            keep_opened(&change, (int)folder, action->path, action->flags);
        else if (action->kind == ACTION_CHDIR)
            folder = RAW(SYS_openat, folder, action->folder, O_PATH | O_CLOEXEC, 0);
        else if (action->kind == ACTION_FCHDIR)
            folder = RAW(SYS_openat, action->descriptor, ".", O_PATH | O_CLOEXEC, 0);
        if (folder != before)
            RAW(SYS_close, before);
    }
    change_end(&change);
    return (int)folder;
}

/* No checkpoint comes between what is kept and the child. Its own jacket frees the signal again. */
#define SPAWN(name, directory) \
    HOOK int name(pid_t *child, const char *path, const posix_spawn_file_actions_t *actions, \
                  const posix_spawnattr_t *attributes, char *const *arguments, char *const *programs) \
    { \
        if (!real()->name) /* the C library is older than this function */ \
            return ENOSYS; \
        mask_own_signal(SIG_BLOCK); \
        int entered = actions ? keep_what_is_opened(actions) : AT_FDCWD; \
        bool searches = directory == IN_PATH && !strchr(path, '/'); \
        struct next_program next; \
        bool is_permitted = next_program(&next, searches ? IN_PATH : entered, path, arguments, programs, false); \
        RAW(SYS_close, entered); \
        char *const *environment = next_environment(&next, alloca(next.room), programs, false); \
        path = *next.stub ? next.stub : path; \
        int error = is_permitted ? real()->name(child, path, actions, attributes, arguments, environment) : EPERM; \
        next_program_end(&next); \
        mask_own_signal(SIG_UNBLOCK); \
        return error; \
    }

SPAWN(posix_spawn, AT_FDCWD)
SPAWN(posix_spawnp, IN_PATH)
SPAWN(pidfd_spawn, AT_FDCWD)
SPAWN(pidfd_spawnp, IN_PATH)

enum { ARGUMENT_OCTETS_MAX = 128 << 10 }; /* the kernel's */

static void put_quoted(FILE *to, const char *word)
{
    fputs(" '", to);
    for (; *word; word++)
        if (*word == '\'')
            fputs("'\\''", to);
        else
            fputc(*word, to);
    fputc('\'', to);
}

/*
 * system and popen take the environment from environ, which other threads read meanwhile. So their shell is told to set
 * our variables and to become a second one, which runs the command. NULL: the command stays as it is.
 */
static char *with_jacket(const char *command)
{
    char *whole = NULL;
    size_t octets, room = command ? jacket_environment_octets(environ) : 0;
    FILE *text = room ? open_memstream(&whole, &octets) : NULL;
    if (!text)
        return NULL;
    fputs("export", text);
    for (char **variable = jacket_environment_in(alloca(room), environ, false); *variable; variable++)
        if (jacket_owns_variable(*variable))
            put_quoted(text, *variable);
    fputs("; exec /bin/sh -c", text);
    put_quoted(text, command);
    fputs(" sh", text);
    if (fclose(text) == 0 && octets < ARGUMENT_OCTETS_MAX)
        return whole;
    free(whole);
    return NULL;
}

HOOK int system(const char *command)
{
    char *whole = with_jacket(command);
    struct next_program shell;
    next_shell(&shell);
    int status = real()->system(whole ? whole : command);
    next_program_end(&shell);
    free(whole);
    return status;
}

HOOK FILE *popen(const char *command, const char *mode)
{
    char *whole = with_jacket(command);
    struct next_program shell;
    next_shell(&shell);
    FILE *pipe = real()->popen(whole ? whole : command, mode);
    next_program_end(&shell);
    free(whole);
    return pipe;
}
