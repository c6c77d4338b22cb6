/*
 * PROGRAM KIND: several processes share something. When all have reached hold(), the first says "has it"; when the file
 * "go" is there, all look whether it is still so, and the first says "as before".
 */
#ifndef CCR_ARTEMIS_SHARES_H
#define CCR_ARTEMIS_SHARES_H

#include "program.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>

struct kind {
    const char *name;
    void (*run)(void);
};

static struct {
    _Atomic int begun, held, done;
} *others;
static pid_t first;

#define UNTIL(condition) \
    while (!(condition)) \
        rest_ms(5)

static inline void *shared_memory(size_t octets)
{
    void *memory = mmap(NULL, octets, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    MUST(memory != MAP_FAILED);
    return memory;
}

/* As fork, for a child that will call hold() and done(). */
static inline pid_t member(void)
{
    others->begun++;
    pid_t child = fork();
    MUST(child >= 0);
    return child;
}

static inline void hold(void)
{
    if (getpid() == first) {
        UNTIL(others->held == others->begun);
        printf("has it\n");
    } else {
        others->held++;
    }
    UNTIL(access("go", F_OK) == 0);
}

__attribute__((noreturn)) static inline void done(void)
{
    others->done++;
    _exit(0);
}

static inline int status_of(pid_t child)
{
    int status;
    MUST(waitpid(child, &status, 0) == child);
    return status;
}

static inline void put(int fd, const char *text)
{
    MUST(write(fd, text, strlen(text)) == (ssize_t)strlen(text));
}

/* One read gives just this. */
static inline void expect(int fd, const char *text)
{
    char found[256] = "";
    if (read(fd, found, sizeof found - 1) < 0 || strcmp(found, text))
        wrong("descriptor %d gives '%s', not '%s'", fd, found, text);
}

static inline int run_kind(const struct kind *kind, const char *name)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    first = getpid();
    others = shared_memory(sizeof *others);
    while (kind->name && strcmp(kind->name, name))
        kind++;
    MUST(kind->name);
    kind->run();
    UNTIL(others->done == others->begun);
    printf("as before\n");
    return 0;
}

#define KINDS(...) \
    int main(int count, char **arguments) \
    { \
        return run_kind((struct kind[]){__VA_ARGS__, {0}}, arguments[count - 1]); \
    }

#endif
