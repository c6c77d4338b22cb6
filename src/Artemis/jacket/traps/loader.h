/* Loads a static program into the stub's process. */
#ifndef CCR_JACKET_LOADER_H
#define CCR_JACKET_LOADER_H

#include <elf.h>

/* The entry of the auxiliary vector that has this type, or else the last one. */
Elf64_auxv_t *auxiliary_entry(Elf64_auxv_t *vector, uint64_t type);
/* Maps the program, and adjusts the vector. Returns null, or why it is not possible. */
const char *loader_load(const char *path, Elf64_auxv_t *vector);
/* Starts it, with a stack like the one that the kernel would have built. */
__attribute__((noreturn)) void loader_enter(char **arguments, char **environment, Elf64_auxv_t *vector);

#endif
