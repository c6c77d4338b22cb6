/*
 * Pipes and connected sockets that the group has inherited for reading. What the program reads there after a
 * checkpoint does not come again, so a restart needs to know their state (LostInput.cs).
 */
#ifndef CCR_JACKET_INPUTS_H
#define CCR_JACKET_INPUTS_H

#include "descriptors.h"

/* The server knows these numbers: InputStates in SavedDescriptor.cs. */
enum input_state { INPUT_CLOSED = 1, INPUT_UNREAD = 2, INPUT_CARRIED = 4 };

/* Once for each launch, before any program runs. A restart gives the program only the standard streams. */
void inputs_survey(bool is_restart);
/* Sets the descriptor's fields "input" and "input_state". */
void input_save(struct descriptor *descriptor);

#endif
