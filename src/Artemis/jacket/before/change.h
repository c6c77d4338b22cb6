/* One call of the program that changes a name or a file. */
#ifndef CCR_JACKET_CHANGE_H
#define CCR_JACKET_CHANGE_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Files that change between two checkpoints: what they were is kept first (keep.c). From change_begin to
 * change_end, in which the real call is made, no signal strikes the thread and so no checkpoint is taken; without a
 * jacket is_held is false, and nothing may be kept.
 */
struct change {
    uint64_t generation; /* the jacket's, at the beginning */
    uint64_t mask;
    bool is_held;
    bool makes_file;
    bool defers_cancel; /* hooks/openings.c has disabled the thread's cancellation */
    uint8_t noted;     /* notes that are wrong if the call fails */
    char notes[2][96]; /* their names */
};
struct change change_begin(void);
void change_failed(struct change *change);
void change_end(struct change *change);

#endif
