/* In a cut process 1 takes a copy of each open file of the members, and saves them as if it had opened them all. */
#ifndef CCR_JACKET_HOLDINGS_H
#define CCR_JACKET_HOLDINGS_H

#include "conversation.h"

#define SECTION_HOLDINGS SECTION_SIGNALS /* in the head of process 1 */

/* One descriptor of one member. */
struct holding {
    uint32_t pid;
    int32_t fd;
    int64_t copy; /* in process 1: above the numbers of all members */
    uint64_t is_inside; /* it is on its way to that descriptor, or waits there to be accepted */
};

/* Notes the descriptors of a member that stands. */
bool holdings_list(const struct standing_member *member);
/* Takes the copies, and names them in SECTION_DESCRIPTORS. */
bool holdings_take(void);
/*
 * One more, which was found inside another (-1: by its name), and is closed here. The number that it has in
 * SECTION_DESCRIPTORS; -1, with the failure noted.
 */
int64_t holdings_adopt(long fd, int64_t inside);
void holdings_drop(void);

/* For what only process 1 can save. False, with the failure noted: a process alone, which is then asked for a cut. */
bool is_in_cut(void);

/* For a refusal: the number by which the program knows a descriptor. It notes in which process. */
int64_t blame(int64_t fd);

#endif
