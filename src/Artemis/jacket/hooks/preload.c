/*
 * The variables by which the loader finds the jacket, and the jacket its server, are taken out of the environment when
 * the library is loaded. So the program sees what its user gave it. When it executes another program they are put
 * back, even into an empty environment.
 */
#define _GNU_SOURCE
#include "preload.h"
#include "real.h"
#include "arena.h"
#include "static_program.h"
#include "syscalls.h"

#include <stdlib.h>
#include <string.h>

enum { OURS_COUNT = 4, OURS_OCTETS = 512 };

static const char *const names[OURS_COUNT] = {
    "JACKET_MODE=", "JACKET_SOCKET=", "JACKET_MEMBER=", "LD_PRELOAD=",
};

/* Our variables as they are put back, and the library alone, behind which the program's own preloads come. */
static char *ours[OURS_COUNT];
static size_t library_octets;

static int which(const char *variable)
{
    for (int i = 0; i < OURS_COUNT; i++)
        if (!strncmp(variable, names[i], strlen(names[i])))
            return i;
    return -1;
}

bool jacket_owns_variable(const char *variable)
{
    return which(variable) >= 0;
}

static const char *preload_in(char *const *environment)
{
    for (; environment && *environment; environment++)
        if (which(*environment) == OURS_COUNT - 1)
            return *environment + strlen(names[OURS_COUNT - 1]);
    return "";
}

/* Keeps only the jacket's part of LD_PRELOAD; the answer is the variable with the user's part, or NULL. */
static char *split_preload(char *variable)
{
    char *colon = strchr(variable, ':');
    if (!colon)
        return NULL;
    *colon = 0;
    char *users = malloc(strlen(names[OURS_COUNT - 1]) + strlen(colon + 1) + 1);
    if (users)
        strcpy(stpcpy(users, names[OURS_COUNT - 1]), colon + 1);
    return users;
}

static bool has_jacket(char **environment)
{
    for (; *environment; environment++)
        if (which(*environment) == 0)
            return true;
    return false;
}

/*
 * The kernel's own record of the environment stays whole: pointers are left out, no text is changed. This runs before
 * the C library has set environ, which will point to what the loader gives us here.
 */
void jacket_environment_remove(char **environment)
{
    char **kept = environment;
    if (!has_jacket(environment))
        return;
    for (char **variable = environment; *variable; variable++) {
        int index = which(*variable);
        char *own = index >= 0 ? strdup(index ? *variable : "JACKET_MODE=run") : NULL;
        if (index < 0) {
            *kept++ = *variable;
            continue;
        }
        ours[index] = own;
        char *users = index == OURS_COUNT - 1 && own ? split_preload(own) : NULL;
        if (users)
            *kept++ = users;
    }
    *kept = NULL;
}

__attribute__((constructor)) static void take_out(int count, char **arguments, char **environment)
{
    (void)count, (void)arguments;
    jacket_environment_remove(environment);
    if (!jacket_is_on())
        return;
    mask_own_signal(SIG_BLOCK); /* a checkpoint, and a restart elsewhere, may have come even before this */
    jacket_environment_moved(ARENA->socket_path, ARENA->library);
    mask_own_signal(SIG_UNBLOCK);
}

/* A restart may find the group in another folder: what the program executes next has to find it too. */
void jacket_environment_moved(const char *socket, const char *library)
{
    static char moved[2][OURS_OCTETS];
    const char *now[] = {socket, library};
    const int places[] = {1, OURS_COUNT - 1};
    for (int i = 0; i < 2; i++) {
        if (!ours[places[i]] || strlen(names[places[i]]) + strlen(now[i]) >= OURS_OCTETS)
            continue;
        strcpy(stpcpy(moved[i], names[places[i]]), now[i]);
        ours[places[i]] = moved[i];
    }
    library_octets = ours[OURS_COUNT - 1] ? strlen(ours[OURS_COUNT - 1]) : 0;
}

/* After a change of user or root the loader would not find the library, and would say so on the program's output. */
static bool can_be_worn(void)
{
    return library_octets && jacket_is_on() &&
           RAW(SYS_access, ours[OURS_COUNT - 1] + strlen(names[OURS_COUNT - 1]), R_OK) == 0;
}

size_t jacket_environment_octets(char *const *programs)
{
    if (!can_be_worn())
        return 0;
    size_t count = 0;
    while (programs && programs[count])
        count++;
    return (count + OURS_COUNT + 1) * sizeof *programs + library_octets + strlen(preload_in(programs)) + 2;
}

char **jacket_environment_in(void *room, char *const *programs, bool is_first)
{
    char **environment = room;
    size_t used = 0;
    const char *users = preload_in(programs);
    for (; programs && *programs; programs++)
        if (which(*programs) < 0 && strncmp(*programs, PROGRAM_VARIABLE, strlen(PROGRAM_VARIABLE)))
            environment[used++] = *programs;
    for (int i = 0; i < OURS_COUNT - 1; i++)
        if (ours[i])
            environment[used++] = i || is_first ? ours[i] : "JACKET_MODE=sub";
    char *preload = (char *)&environment[used + 2];
    char *end = stpcpy(preload, ours[OURS_COUNT - 1]);
    if (*users)
        strcpy(stpcpy(end, ":"), users);
    environment[used++] = preload;
    environment[used] = NULL;
    return environment;
}
