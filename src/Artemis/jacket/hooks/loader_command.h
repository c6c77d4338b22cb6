/* The command line of glibc's dynamic loader, when that is executed as a program. */
#ifndef CCR_JACKET_LOADER_COMMAND_H
#define CCR_JACKET_LOADER_COMMAND_H

/* The program that it will run. Null if it only prints something, as for ldd. */
const char *loader_program(char *const *arguments, char *const *environment);

#endif
