/* Cancels threads inside functions of the C library. With -fexceptions, its cleanup runs as a C++ destructor does. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum outcome { CLEANUP_SKIPPED, CANCELLED, RETURNED, SIGNALS_BLOCKED, CRASHED };
enum { JOIN_SECONDS = 30 };

static void report_cancelled(const int *unused)
{
    (void)unused;
    sigset_t mask;
    pthread_sigmask(SIG_SETMASK, NULL, &mask);
    for (int number = 1; number <= SIGRTMAX; number++)
        if (sigismember(&mask, number) == 1)
            _exit(SIGNALS_BLOCKED);
    _exit(CANCELLED);
}

/* Calls the function in a child with one thread, whose cancellation is pending. */
int call_cancelled(long (*function)(long, ...), long a, long b, long c, long d, long e)
{
    pid_t child = fork();
    if (child == 0) {
        __attribute__((cleanup(report_cancelled), unused)) int guard = 0;
        pthread_cancel(pthread_self());
        function(a, b, c, d, e);
        _exit(RETURNED);
    }
    int status = 0;
    return waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : CRASHED;
}

static void *open_forever(void *started)
{
    for (;;) {
        open("missing/file", O_WRONLY | O_CLOEXEC);
        sem_post(started);
    }
    return NULL;
}

/* Cancels threads that keep opening a file for writing. Returns how many have ended, up to the first that hangs. */
int cancel_openers(int count)
{
    static sem_t started;
    for (int i = 0; i < count; i++) {
        pthread_t thread = 0;
        sem_init(&started, 0, 0);
        pthread_create(&thread, NULL, open_forever, &started);
        sem_wait(&started);
        pthread_cancel(thread);
        if (pthread_timedjoin_np(thread, NULL, &(struct timespec){.tv_sec = time(NULL) + JOIN_SECONDS}) != 0)
            return i;
    }
    return count;
}
