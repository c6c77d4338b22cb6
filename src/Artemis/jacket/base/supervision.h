/*
 * Requests to the supervisor, a thread of process 1 (group/supervisor.c). They go through shared memory, which a
 * process still reaches after it has changed its user, its root directory or its namespaces.
 */
#ifndef CCR_JACKET_SUPERVISION_H
#define CCR_JACKET_SUPERVISION_H

#include <stdbool.h>

/* A thread has one of these names while it waits for a tracer. Its id may be that of another namespace. */
#define TRACE_THREAD "jacket-thread"
#define TRACE_PROCESS "jacket-process"

/* Arguments of close that a tracer answers. */
enum { TRACER_QUERY = -717, TRACER_DETACH = -718 };

/* Before the process could lose the right to signal process 1. At a restart, only when all threads have their ids. */
void supervisor_require(void);
/* Has the supervisor record that a file change could not be recorded. */
void supervisor_report_loss(void);

/* Whether this system lets a tracer attach to a process of any user. */
bool tracer_is_possible(void);
/*
 * From now on, the calls of this thread or process and of its new descendants pass the filter of traps/. False: the
 * system forbids it. The tracer has no jacket, so no checkpoint is taken until it has ended.
 */
bool tracer_attach(const char *scope);
bool tracer_is_attached(void);
void tracer_detach(void);

#endif
