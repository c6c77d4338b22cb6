/*
 * Debian builds libstdc++, libgcc and OpenSSL only for glibc. These are the symbols that they import and musl lacks.
 * None of them is a function that Ccr calls, so Ccr meets musl as it is.
 */
#include <dlfcn.h>
#include <link.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMED(symbol) __asm__(symbol)
#define JUMP(symbol, target) __asm__(".text\n.globl " symbol "\n.type " symbol ", @function\n" symbol ": jmp " target)

/* The checked functions only have one more argument at the end. */
JUMP("__memcpy_chk", "memcpy@PLT");
JUMP("__memset_chk", "memset@PLT");
JUMP("__strcat_chk", "strcat@PLT");
JUMP("__strftime_l", "strftime_l@PLT");
JUMP("__cpu_indicator_init", "getpid@PLT"); /* nothing reads its result */

/* .NET reaches none of these. */
JUMP("__fdelt_chk", "abort@PLT");
JUMP("__fprintf_chk", "abort@PLT");
JUMP("__syslog_chk", "abort@PLT");
JUMP("__vfprintf_chk", "abort@PLT");
JUMP("arc4random", "abort@PLT");
JUMP("getcontext", "abort@PLT");
JUMP("makecontext", "abort@PLT");
JUMP("setcontext", "abort@PLT");

char is_single_threaded NAMED("__libc_single_threaded");
unsigned processor_model[4] NAMED("__cpu_model");

int checked_print(char *text, int flag, size_t size, const char *format, ...) NAMED("__sprintf_chk");
int checked_print(char *text, int flag, size_t size, const char *format, ...)
{
    (void)flag;
    (void)size;
    va_list arguments;
    va_start(arguments, format);
    int length = vsprintf(text, format, arguments);
    va_end(arguments);
    return length;
}

/* Finds the unwind table for an address, for a C++ exception. */
int find_object(void *address, struct dl_find_object *result) NAMED("_dl_find_object");
int find_object(void *address, struct dl_find_object *result)
{
    Dl_info object;
    if (!dladdr(address, &object)) {
        return -1;
    }
    char *base = object.dli_fbase;
    const Elf64_Ehdr *header = object.dli_fbase;
    const Elf64_Phdr *segments = (const void *)(base + header->e_phoff);
    for (int i = 0; i < header->e_phnum; i++) {
        if (segments[i].p_type == PT_GNU_EH_FRAME) {
            result->dlfo_eh_frame = base + segments[i].p_vaddr;
            return 0;
        }
    }
    return -1;
}

/* The destructors of a thread's thread_local objects, the latest first. */
struct destructor {
    void (*destroy)(void *);
    void *object;
    struct destructor *next;
};

static pthread_key_t destructors;
static pthread_once_t destructors_made = PTHREAD_ONCE_INIT;

static void run_destructors(void *first)
{
    for (struct destructor *one = first, *next; one; one = next) {
        next = one->next;
        one->destroy(one->object);
        free(one);
    }
}

static void make_destructors(void)
{
    pthread_key_create(&destructors, run_destructors);
}

int at_thread_exit(void (*destroy)(void *), void *object, void *library) NAMED("__cxa_thread_atexit_impl");
int at_thread_exit(void (*destroy)(void *), void *object, void *library)
{
    (void)library;
    pthread_once(&destructors_made, make_destructors);
    struct destructor *added = malloc(sizeof *added);
    if (!added) {
        return -1;
    }
    *added = (struct destructor){destroy, object, pthread_getspecific(destructors)};
    return pthread_setspecific(destructors, added);
}
