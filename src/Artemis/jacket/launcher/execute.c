/* Executes the group's command, or one that joins. The stub takes the place of a static program (traps/loader.c). */
#define _GNU_SOURCE
#include "join.h"
#include "../static_program.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

void execute_command(const struct launch *launch, const struct options *options)
{
    int file = open(launch->exe, O_RDONLY | O_CLOEXEC);
    bool is_static = is_static_program(file);
    if (options->restart && (is_static || is_go_program(file)) && !call_library(options, "jacket_has_traps", NULL))
        fail(EXIT_REFUSED, "%s is static or written in Go, and the group uses the jacket of an older Ccr. Start the "
             "group again.", launch->exe);
    if (is_static) {
        size_t count = count_of(launch->environment);
        char **environment = allocate((count + 2) * sizeof *environment);
        environment[0] = join(PROGRAM_VARIABLE, launch->exe, "");
        memcpy(environment + 1, launch->environment, count * sizeof *environment);
        execve(beside_socket(options, COMMON_FOLDER STUB_FILE), launch->argv, environment);
    } else {
        execve(launch->exe, launch->argv, launch->environment);
    }
    fail(EXIT_SYSTEM, "%s cannot be executed: %s.", launch->exe, strerror(errno));
}
