/* The kernel tells everything about timers of timer_create, but for what is noted here and in timer_threads.c. */
#define _GNU_SOURCE
#include "real.h"
#include "notes.h"
#include "timer_threads.h"

HOOK int timer_create(clockid_t clock, struct sigevent *event, timer_t *timer)
{
    if (event && event->sigev_notify == SIGEV_THREAD && jacket_is_on())
        return thread_timer_create(clock, event, timer);
    return real()->timer_create(clock, event, timer);
}

HOOK int timer_delete(timer_t timer)
{
    thread_timer_forget(timer);
    return real()->timer_delete(timer);
}

/* What the kernel tells of a timer is what is left, not whether that was to be a point of time. */
HOOK int timer_settime(timer_t timer, int flags, const struct itimerspec *wanted, struct itimerspec *before)
{
    int result = real()->timer_settime(timer, flags, wanted, before);
    if (result == 0)
        hooks_note_point((int)(intptr_t)timer, flags & TIMER_ABSTIME);
    return result;
}
