/* A look at the file that is about to be executed. It takes no memory but some of the stack. */
#ifndef CCR_JACKET_NEXT_PROGRAM_H
#define CCR_JACKET_NEXT_PROGRAM_H

#include "common.h"

struct next_program {
    size_t room;                 /* for its environment; 0: it does not get the jacket's variables */
    long descriptor;             /* that the stub inherits, or -1 */
    bool has_attached;           /* a tracer, to the calling thread */
    char stub[GROUP_PATH_BYTES]; /* executed instead of a static program, else "" */
    char variable[528];          /* names that program */
};

/* As the directory: the name is looked up in PATH, as execvp does. */
#define IN_PATH (-1)

/*
 * How to execute a file, which is named as for execveat. One that cannot be read gets the jacket's variables. False: it
 * is denied, and the reason is printed. replaces_command: it takes the place of the process that was launched.
 */
bool next_program(struct next_program *next, int directory, const char *name, char *const *arguments,
                  char *const *environment, bool replaces_command);
/* The same for the shell of system and popen, which is never denied. */
void next_shell(struct next_program *next);
/* The environment to execute it with. room has next->room bytes. */
char *const *next_environment(struct next_program *next, void *room, char *const *programs, bool is_first);
/* After a spawn, or a failed exec. */
void next_program_end(const struct next_program *next);

#endif
