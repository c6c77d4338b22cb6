/* Serves the requests of base/supervision.h. */
#ifndef CCR_JACKET_SUPERVISOR_H
#define CCR_JACKET_SUPERVISOR_H

/* Starts the thread, unless it runs already. */
void supervisor_start(void);

#endif
