/*
 * A table of fixed size. What finds no place is not known, and is kept once more when it changes again: that costs
 * time and harms nobody, since a restart goes back through all that was kept.
 */
#include "known.h"
#include <stdbool.h>
#include <time.h>
#include "keeper.h"
#include "syscalls.h"

#define PLACES (1u << 16)
#define TRIES 32
#define TICK_NS 20000000 /* the clock for file times lags by less */

struct place {
    uint64_t inode;
    uint64_t other;
    uint64_t born_ns; /* at the latest */
    uint32_t round; /* of the keeper; those of an earlier round are free */
    uint32_t what;
};

static struct place *first_place(uint64_t inode, uint64_t other)
{
    uint64_t mixed = (inode ^ (other << 7)) * 0x9e3779b97f4a7c15ull;
    return (struct place *)(KEEPER + 1) + (mixed >> 48) % (PLACES - TRIES);
}

static struct place *find_place(uint64_t inode, uint64_t other, bool or_free)
{
    struct place *place = first_place(inode, other);
    for (unsigned i = 0; i < TRIES; i++, place++) {
        if (place->round != KEEPER->round)
            return or_free ? place : 0;
        if (place->inode == inode && place->other == other)
            return place;
    }
    return 0;
}

enum known known_of(uint64_t inode, uint64_t other)
{
    const struct place *place = find_place(inode, other, false);
    return place ? place->what : KNOWN_NOT;
}

enum known known_of_file(const struct found *file, uint64_t other)
{
    const struct place *place = find_place(file->inode, other, false);
    return place && file->born_ns <= place->born_ns ? place->what : KNOWN_NOT;
}

void known_add_file(const struct found *file, uint64_t other, enum known what)
{
    struct place *place = find_place(file->inode, other, true);
    if (place)
        *place = (struct place){file->inode, other, file->born_ns, KEEPER->round, what};
}

void known_add(uint64_t inode, uint64_t other, enum known what)
{
    known_add_file(&(struct found){.inode = inode}, other, what);
}

void known_before_removal(const struct found *file)
{
    struct place *place = find_place(file->inode, file->device, false);
    if (place && (!file->born_ns || clock_ns(CLOCK_REALTIME) - file->born_ns < TICK_NS))
        place->what = KNOWN_NOT;
}

void known_forget_all(void)
{
    KEEPER->round++;
}

uint64_t known_name(uint64_t device, const char *name)
{
    uint64_t number = device ^ 0xcbf29ce484222325ull;
    for (; *name; name++)
        number = (number ^ (uint8_t)*name) * 0x100000001b3ull;
    return number | 1ull << 63;
}
