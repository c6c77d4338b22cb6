/*
 * The thread by which the C library serves timers of SIGEV_THREAD blocks all signals past every hook, and so do those
 * that it starts: no checkpoint could stop them. This one does the same work, and leaves the jacket's signal free.
 */
#define _GNU_SOURCE
#include "timer_threads.h"
#include "real.h"
#include "syscalls.h"

#define TIMER_SIGNAL 32 /* the C library's own for this: no program uses it */

struct call {
    void (*function)(union sigval);
    union sigval value;
};

struct thread_timer {
    struct thread_timer *next;
    timer_t timer;
    struct call call;
    pthread_attr_t attributes;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct thread_timer *timers;
static volatile uint32_t server; /* its thread id; 0: there is none yet */

static void mask_timer_signal(int how)
{
    uint64_t set = 1ull << (TIMER_SIGNAL - 1);
    RAW(SYS_rt_sigprocmask, how, &set, 0, 8);
}

static void *run_call(void *given)
{
    struct call call = *(struct call *)given;
    free(given);
    mask_timer_signal(SIG_UNBLOCK); /* threads are cancelled by it, too */
    call.function(call.value);
    return NULL;
}

static void start_call(int id)
{
    pthread_t thread;
    pthread_mutex_lock(&lock);
    struct thread_timer *one = timers;
    while (one && (intptr_t)one->timer != id)
        one = one->next;
    struct call *call = one ? malloc(sizeof *call) : NULL;
    if (call)
        *call = one->call;
    if (call && pthread_create(&thread, &one->attributes, run_call, call) != 0)
        free(call);
    pthread_mutex_unlock(&lock);
}

static void *serve(void *unused)
{
    uint64_t set = 1ull << (TIMER_SIGNAL - 1);
    mask_timer_signal(SIG_BLOCK);
    server = (uint32_t)RAW(SYS_gettid);
    futex_wake_all(&server);
    for (siginfo_t info;;)
        if (RAW(SYS_rt_sigtimedwait, &set, &info, 0, 8) > 0 && info.si_code == SI_TIMER)
            start_call(info.si_timerid);
    return unused;
}

/* A child has no timers. */
static void forget_all(void)
{
    lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    timers = NULL;
    server = 0;
}

__attribute__((constructor)) static void forget_at_fork(void)
{
    pthread_atfork(NULL, NULL, forget_all);
}

/* Under the lock. 0, or an error number. */
static int start_server(void)
{
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&thread, NULL, serve, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    while (!error && !server)
        futex_wait(&server, 0, 0);
    return error ?: pthread_detach(thread);
}

/* The program may destroy its own at once. */
static void copy_attributes(pthread_attr_t *to, const pthread_attr_t *from)
{
    size_t octets;
    int number;
    struct sched_param priority;
    pthread_attr_init(to);
    pthread_attr_setdetachstate(to, PTHREAD_CREATE_DETACHED);
    if (!from)
        return;
    if (pthread_attr_getstacksize(from, &octets) == 0)
        pthread_attr_setstacksize(to, octets);
    if (pthread_attr_getguardsize(from, &octets) == 0)
        pthread_attr_setguardsize(to, octets);
    if (pthread_attr_getinheritsched(from, &number) == 0)
        pthread_attr_setinheritsched(to, number);
    if (pthread_attr_getschedpolicy(from, &number) == 0)
        pthread_attr_setschedpolicy(to, number);
    if (pthread_attr_getschedparam(from, &priority) == 0)
        pthread_attr_setschedparam(to, &priority);
}

int thread_timer_create(clockid_t clock, const struct sigevent *event, timer_t *timer)
{
    struct thread_timer *one = malloc(sizeof *one);
    if (!one)
        return -1;
    pthread_mutex_lock(&lock);
    int error = server ? 0 : start_server();
    struct sigevent to_server = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = TIMER_SIGNAL,
                                 ._sigev_un._tid = (pid_t)server};
    if (!error && real()->timer_create(clock, &to_server, timer) != 0)
        error = errno;
    if (!error) {
        *one = (struct thread_timer){
            .next = timers, .timer = *timer, .call = {event->sigev_notify_function, event->sigev_value}};
        copy_attributes(&one->attributes, event->sigev_notify_attributes);
        timers = one;
    }
    pthread_mutex_unlock(&lock);
    if (!error)
        return 0;
    free(one);
    errno = error;
    return -1;
}

void thread_timer_forget(timer_t timer)
{
    if (!server)
        return;
    pthread_mutex_lock(&lock);
    struct thread_timer **link = &timers;
    while (*link && (*link)->timer != timer)
        link = &(*link)->next;
    struct thread_timer *one = *link;
    if (one) {
        *link = one->next;
        pthread_attr_destroy(&one->attributes);
    }
    pthread_mutex_unlock(&lock);
    free(one);
}
