/* TCP and UDP within the program, in a restart. */
#ifndef CCR_JACKET_RESTORE_LOOPBACK_H
#define CCR_JACKET_RESTORE_LOOPBACK_H

/* Before any listener has its port. */
void restore_connections(void);
/* When all sockets have their ports and options. */
void restore_waiting_clients(void);
void restore_datagrams(void);

#endif
