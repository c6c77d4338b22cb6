/*
 * Programs remember the names of their terminals, and the kernel gives the lowest free number. If another has one of
 * them by now, the group gets a /dev/pts of its own, in which it does not see the machine's terminals.
 */
#define _GNU_SOURCE
#include "restore_terminals.h"
#include <fcntl.h>
#include <sys/mount.h>
#include "arena.h"
#include "end_restart.h"
#include "plan.h"
#include "restore_numbers.h"
#include "syscalls.h"
#include "terminal_queues.h"

#define OPENED TABLE_AT(SCRATCH_SORT, int64_t) /* by number in /dev/pts; 0: not ours */
#define FOR_EACH_MASTER(one) \
    for (const struct descriptor *one = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor), \
                                 *end = one + PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor); one < end; one++) \
        if (one->type == DESCRIPTOR_MASTER)

static const struct saved_terminal *saved_of(const struct descriptor *master)
{
    return (const struct saved_terminal *)(PLAN_AT(SECTION_CHANNELS, uint8_t) + master->channel);
}

static long open_master(void)
{
    long master = RAW(SYS_openat, AT_FDCWD, "/dev/ptmx", O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC, 0);
    if (master < 0)
        end_restart_file("/dev/ptmx", " gives no more pseudo-terminals", master);
    RAW(SYS_ioctl, master, TIOCSPTLCK, &(int){0});
    return master;
}

static long open_tty(long master, uint32_t flags)
{
    return RAW(SYS_ioctl, master, TIOCGPTPEER, flags | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
}

/* Takes all free numbers below the count; whether the program's are among them. */
static bool take_numbers(uint32_t count)
{
    table_clear(SCRATCH_SORT);
    table_add(SCRATCH_SORT, count * sizeof *OPENED);
    for (uint32_t number = 0; number + 1 < count || !OPENED[count - 1];) {
        long master = put_aside(open_master());
        if (master < 0 || RAW(SYS_ioctl, master, TIOCGPTN, &number) < 0 || number >= count) {
            RAW(SYS_close, master);
            break;
        }
        OPENED[number] = master;
    }
    FOR_EACH_MASTER(one)
        if (!OPENED[saved_of(one)->number])
            return false;
    return true;
}

static void give_numbers_back(uint32_t count)
{
    for (uint32_t number = 0; number < count; number++)
        if (OPENED[number])
            RAW(SYS_close, OPENED[number]);
}

/* In containers /dev/ptmx may be mounted, and would lead to the old one. */
static void mount_own_folder(void)
{
    long error = RAW(SYS_mount, "jacket", "/dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "newinstance,ptmxmode=666");
    if (error < 0)
        end_restart_file("/dev/pts", " has given the name of the program's terminal to another, and no second one can "
                                     "be mounted", error);
    RAW(SYS_mount, "/dev/pts/ptmx", "/dev/ptmx", 0, MS_BIND, 0);
}

static void fill(long master, const struct saved_terminal *saved)
{
    long tty = open_tty(master, O_RDWR);
    if (tty < 0 || !terminal_fill((struct terminal_ends){master, tty}, saved))
        end_restart("a pseudo-terminal does not take back what waited in it", saved->number);
    RAW(SYS_ioctl, master, TIOCSWINSZ, &saved->size);
    RAW(SYS_ioctl, master, TIOCPKT, &saved->has_packets);
    RAW(SYS_fchmod, tty, saved->rights);
    RAW(SYS_close, tty);
}

void restore_masters(void)
{
    uint32_t count = 0;
    FOR_EACH_MASTER(one)
        if (saved_of(one)->number >= count)
            count = saved_of(one)->number + 1;
    if (count && !take_numbers(count)) {
        give_numbers_back(count);
        mount_own_folder();
        if (!take_numbers(count))
            end_restart("a pseudo-terminal cannot be given its old number", count - 1);
    }
    FOR_EACH_MASTER(one) {
        int64_t *master = &OPENED[saved_of(one)->number];
        fill(*master, saved_of(one));
        place_descriptor(*master, one);
        *master = 0;
    }
    give_numbers_back(count);
}

long make_tty(const struct descriptor *descriptor)
{
    return open_tty(descriptor->peer, descriptor->flags & O_ACCMODE);
}

long make_lost_terminal(void)
{
    long master = open_master(), tty = open_tty(master, O_RDWR);
    RAW(SYS_close, master);
    return tty;
}

void lock_terminals(void)
{
    FOR_EACH_MASTER(one)
        if (saved_of(one)->is_exclusive) {
            long tty = open_tty(one->fd, O_RDWR);
            RAW(SYS_ioctl, tty, TIOCEXCL, 0);
            RAW(SYS_close, tty);
        }
}
