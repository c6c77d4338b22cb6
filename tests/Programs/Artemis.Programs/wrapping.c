/* Replaces functions of the C library, and calls the next ones under other names, as Erlang's runtime does. */
#include "program.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>

static int calls;

int sigaction(int number, const struct sigaction *action, struct sigaction *old)
{
    MUST(++calls == 1);
    return ((__typeof__(&sigaction))dlsym(RTLD_NEXT, "__sigaction"))(number, action, old);
}

int open(const char *path, int flags, ...)
{
    MUST(++calls == 2);
    return ((__typeof__(&open))dlsym(RTLD_NEXT, "__open64"))(path, flags, 0644);
}

int main(void)
{
    return sigaction(SIGUSR1, NULL, NULL) || open("state/wrapped", O_WRONLY | O_CREAT, 0644) < 0;
}
