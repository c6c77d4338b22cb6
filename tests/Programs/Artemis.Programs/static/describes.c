/* Prints how it was started. With the argument "again" it then executes itself through /proc/self/exe. */
#include "../program.h"

#include <fcntl.h>
#include <sys/prctl.h>

int main(int count, char **arguments)
{
    char path[4096] = "", name[16] = "";
    MUST(readlink("/proc/self/exe", path, sizeof path - 1) > 0);
    if (strcmp(arguments[count - 1], "nameless") != 0) /* kernels differ in how they name such a process */
        prctl(PR_GET_NAME, name);
    printf("%s %s %d", path, name, open("/", O_RDONLY | O_CLOEXEC));
    for (int i = 0; i < count; i++)
        printf(" [%s]", arguments[i]);
    for (char **variable = environ; *variable; variable++)
        printf(" {%s}", *variable);
    puts("");
    fflush(stdout);
    if (strcmp(arguments[count - 1], "again") == 0)
        MUST(execl("/proc/self/exe", "second", "nameless", NULL) == 0);
}
