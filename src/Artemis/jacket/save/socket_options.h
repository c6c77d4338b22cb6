/* Options of sockets, which only the socket itself tells. */
#ifndef CCR_JACKET_SOCKET_OPTIONS_H
#define CCR_JACKET_SOCKET_OPTIONS_H

#include <stdint.h>

#define SOCKET_NUMBERS 88

/* numbers: in the order of the table in socket_options.c; the times and linger as the kernel gives them. */
struct socket_options {
    uint32_t numbers[SOCKET_NUMBERS];
    uint32_t linger[2];
    int64_t receive_limit[2];
    int64_t send_limit[2];
    char congestion[16]; /* how TCP gives way, by name */
};

struct descriptor;
void socket_options_save(struct descriptor *descriptor);
/* As SO_SNDBUF reports it. */
uint32_t saved_send_buffer(const struct descriptor *descriptor);
/* Those without which it may not be bound to its address again. */
void socket_options_before_bind(int64_t fd, const struct descriptor *descriptor);
/* Of all sockets of the plan, when they stand at their numbers. */
void socket_options_restore(void);

#endif
