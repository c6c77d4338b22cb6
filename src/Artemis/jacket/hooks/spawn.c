/* These execute a program inside the C library, where the hooks of exec do not reach. It wears the jacket too. */
#define _GNU_SOURCE
#include "preload.h"
#include "real.h"

#include <alloca.h>
#include <string.h>

#define SPAWN(name) \
    HOOK int name(pid_t *child, const char *path, const posix_spawn_file_actions_t *actions, \
                  const posix_spawnattr_t *attributes, char *const *arguments, char *const *programs) \
    { \
        size_t room = jacket_environment_octets(programs); \
        char *const *environment = room ? jacket_environment_in(alloca(room), programs, false) : programs; \
        return real()->name(child, path, actions, attributes, arguments, environment); \
    }

SPAWN(posix_spawn)
SPAWN(posix_spawnp)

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
    int status = real()->system(whole ? whole : command);
    free(whole);
    return status;
}

HOOK FILE *popen(const char *command, const char *mode)
{
    char *whole = with_jacket(command);
    FILE *pipe = real()->popen(whole ? whole : command, mode);
    free(whole);
    return pipe;
}
