/*
 * generated_code HOW: creates the files that its input names, with a system call in generated code. HOW makes that code
 * executable: "mmap", "mprotect", "heap" or "syscall". The first letter of a name selects the caller: the main thread,
 * an older thread that blocks all signals (o), a new C11 thread (t), a child (c), or a child of that code (f).
 */
#include "program.h"

#include <semaphore.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <threads.h>

enum { PAGE = 4096, DATA = PROT_READ | PROT_WRITE, PRIVATE = MAP_PRIVATE | MAP_ANONYMOUS };

static long (*call)(const void *first, long second, long number);
static char name[256];
static sem_t asked, done;

static void generate(const char *how)
{
    static volatile unsigned char code[] = {0x89, 0xd0, 0x0f, 0x05, 0xc3}; /* mov %edx, %eax; syscall; ret */
    unsigned char *page;
    if (strcmp(how, "mmap") == 0) {
        char *taken = (char *)stdin - (size_t)stdin % PAGE; /* Ruby looks for room near its library in this way */
        MUST(mmap(taken, PAGE, DATA | PROT_EXEC, PRIVATE | MAP_FIXED_NOREPLACE, -1, 0) == MAP_FAILED);
        page = mmap(NULL, PAGE, DATA | PROT_EXEC, PRIVATE, -1, 0);
    } else if (strcmp(how, "syscall") == 0) {
        page = (unsigned char *)syscall(SYS_mmap, 0L, PAGE, DATA | PROT_EXEC, PRIVATE, -1L, 0L);
    } else {
        page = strcmp(how, "heap") == 0 ? aligned_alloc(PAGE, PAGE) : mmap(NULL, PAGE, DATA, PRIVATE, -1, 0);
        MUST(mprotect(page, PAGE, DATA | PROT_EXEC) == 0);
    }
    for (size_t i = 0; i < sizeof code; i++)
        page[i] = code[i];
    *(void **)&call = page;
}

static int create(void *unused)
{
    (void)unused;
    return (int)call((void *)call(name, 0644, SYS_creat), 0, SYS_close);
}

static int serve(void *unused)
{
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    while (sem_post(&done) == 0 && sem_wait(&asked) == 0)
        MUST(create(unused) == 0);
    return 1;
}

static int create_by(char caller)
{
    thrd_t thread;
    int result = 1;
    if (caller == 'o')
        return sem_post(&asked) || sem_wait(&done);
    if (caller == 't')
        return thrd_create(&thread, create, NULL) || thrd_join(thread, &result) || result;
    if (caller != 'c' && caller != 'f')
        return create(NULL);
    if ((caller == 'c' ? fork() : call(NULL, 0, SYS_fork)) == 0)
        _exit(create(NULL));
    return wait(&result) < 0 || result;
}

int main(int count, char **arguments)
{
    thrd_t older;
    MUST(count == 2 && sem_init(&asked, 0, 0) == 0 && sem_init(&done, 0, 0) == 0);
    MUST(thrd_create(&older, serve, NULL) == thrd_success && sem_wait(&done) == 0);
    generate(arguments[1]);
    for (; fgets(name, sizeof name, stdin); (void)fflush(stdout)) {
        name[strcspn(name, "\n")] = 0;
        printf("%d\n", create_by(*name));
    }
    return 0;
}
