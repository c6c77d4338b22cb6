/* Timers that run a function in a new thread (SIGEV_THREAD). */
#ifndef CCR_JACKET_TIMER_THREADS_H
#define CCR_JACKET_TIMER_THREADS_H

#include <signal.h>
#include <time.h>

/* As timer_create. */
int thread_timer_create(clockid_t clock, const struct sigevent *event, timer_t *timer);
/* Before any timer is deleted. */
void thread_timer_forget(timer_t timer);

#endif
