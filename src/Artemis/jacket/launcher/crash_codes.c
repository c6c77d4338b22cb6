/*
 * The exit codes that mean a crash under 'up'. The group's server lists them in a file, as "v1 ,1,70,".
 * It removes the file before it terminates the program, so that all processes can finish their shutdown.
 */
#define _GNU_SOURCE
#include "launcher.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int is_crash_code(const struct options *options, int code)
{
    char list[1024] = {0};
    char wanted[16];
    char *path = beside_socket(options, "crash-codes");
    int file = open(path, O_RDONLY | O_CLOEXEC);
    free(path);
    if (file < 0)
        return 0;
    ssize_t length = read(file, list, sizeof list - 1);
    close(file);
    snprintf(wanted, sizeof wanted, ",%d,", code);
    return length > 0 && strncmp(list, "v1 ", 3) == 0 && strstr(list, wanted) != NULL;
}
