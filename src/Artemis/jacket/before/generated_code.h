/*
 * Code that is generated or unpacked at run time cannot be searched for system calls when it is loaded. So the kernel
 * traps them (syscall user dispatch). That begins when the process first makes memory executable, or loads a plugin
 * with inline calls. It applies to all code but the libraries of its start. traps/handler.c has the handler.
 * Where such code exists and cannot be trapped, the executable or the plugin is recorded for the group's status.
 */
#ifndef CCR_JACKET_GENERATED_CODE_H
#define CCR_JACKET_GENERATED_CODE_H

#include <stdbool.h>
#include <stdint.h>

/* At the start, after the memory map is read. Calls from the given range pass. If it is empty, nothing is trapped. */
void generated_code_begin(uint64_t start, uint64_t end);
/* In each new or restored thread, and after a fork. The kernel does not pass the setting on. */
void generated_code_add_thread(void);
/* Before memory becomes executable. 0: the kernel chooses the address. */
void generated_code_expect(uint64_t address);
/* Before a library with inline calls runs. False: they cannot be trapped. Call it under the loader's lock. */
bool generated_code_add_library(const char *path, uint64_t address);
/* Before the process does something that would escape the traps, or that they would break. */
void generated_code_stop_trapping(void);
/* Calls one of the last two, if this system call requires it. False: it must not be made in a signal handler. */
bool generated_code_before_call(int number, long a, long b, long c, long d);

/* Whether the program uses syscall user dispatch itself, as Wine does. */
bool program_dispatches_calls(void);

#endif
