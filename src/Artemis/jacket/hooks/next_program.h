/* A look at the file that is about to be executed. It takes no memory but some of the stack. */
#ifndef CCR_JACKET_NEXT_PROGRAM_H
#define CCR_JACKET_NEXT_PROGRAM_H

#include <stdbool.h>

enum next_program { NEXT_WITH_JACKET, NEXT_WITHOUT_JACKET, NEXT_DENIED };

/* As the directory: the name is looked up in PATH, as execvp does. */
#define IN_PATH (-1)

/*
 * How to execute a file, which is named as for execveat. One that cannot be read gets the jacket's variables. The
 * reason for a denial is printed. replaces_command: it takes the place of the process that was launched.
 */
enum next_program next_program(int directory, const char *name, char *const *environment, bool replaces_command);

#endif
