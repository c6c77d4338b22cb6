/*
 * A group's own network, and its porter: the process that stands in it for those outside.
 * src/Artemis/Network holds the same layouts in C#.
 */
#ifndef CCR_JACKET_NETWORK_H
#define CCR_JACKET_NETWORK_H

#include <stdbool.h>
#include <sys/types.h>
#include "../tcp_lookup.h"

struct options;

#define PORTER_SOCKET "network.sock" /* in the group's folder; one packet is one request, or its answer */
#define PORTER_ENDS_MOST 256         /* in one request */

/* Every answer begins with an i32: 0, or the number of an error. */
enum porter_verb {
    PORTER_SOCKET_FOR = 1, /* a TCP socket of the family in `value` that never waits: it comes with the answer */
    PORTER_LOOK = 2,       /* `value` times struct program_end follow; as many struct end_state follow the answer */
    PORTER_GO = 3,         /* the door is ready: the program may start */
};

struct porter_request {
    uint32_t verb;
    uint32_t value;
};

/* The program's end of a connection to the door. */
struct program_end {
    struct endpoint own, door;
};

enum end_kind {
    END_UNKNOWN = 0, /* there is none, and the door's end has not heard of that */
    END_WAITING = 1, /* not accepted yet */
    END_OPEN = 2,
    END_SHUT = 3,    /* the program holds it, and writes no more */
    END_CLOSED = 4,
};

/* Counts are of sequence numbers: a FIN is one, and so is the SYN of who has connected. */
struct end_state {
    uint64_t kind;
    uint64_t read;
    uint64_t written;
};

/* network.c: inside the new namespace. Ends in words where it cannot be set up. */
void set_up_network(const struct options *options);

/* parts_link.c: the same for the way to the parts of the group on other nodes. */
void link_to_parts(const struct options *options);

/* porter.c: it is started before the pid namespace is made, and ends with process 1 of that. */
void start_porter(const struct options *options);
void porter_follows(pid_t init);
void reap_porter(void);

/* ends.c */
bool ends_can_be_seen(void);
struct end_state state_of_end(const struct program_end *end);

#endif
