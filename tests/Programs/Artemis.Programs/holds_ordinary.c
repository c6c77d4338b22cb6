/* What ordinary services hold for a moment, or from their start. */
#include "holds.h"

#include <errno.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>

/* A periodic timer has expired and is not read yet. Another has an interval, but is disarmed. */
static void expired_enter(void)
{
    struct timespec period = {0, 5000000};
    one = timerfd_create(CLOCK_MONOTONIC, 0), other = timerfd_create(CLOCK_MONOTONIC, 0);
    MUST(timerfd_settime(one, 0, &(struct itimerspec){period, period}, NULL) == 0);
    MUST(timerfd_settime(other, 0, &(struct itimerspec){.it_interval = period}, NULL) == 0);
    rest_ms(30);
}

static void expired_look(void)
{
    struct pollfd timers[] = {{one, POLLIN, 0}, {other, POLLIN, 0}};
    for (uint64_t round = 0, ticks = 0; round < 3; round++)
        MUST(poll(timers, 2, 30000) == 1 && read(one, &ticks, sizeof ticks) == sizeof ticks && (round || ticks > 4));
}

/* After a checkpoint, open files are removed, replaced, and delivered to another directory. */
static void removed_enter(void)
{
    write_file("job", "j"), write_file("old", "o"), write_file("new", "n"), write_file("mail", "m");
    printf("filled\n");
    while (access("saved", F_OK) != 0)
        rest_ms(2);
    one = open("job", O_RDONLY), other = open("old", O_RDWR), third = open("mail", O_WRONLY | O_APPEND);
    MUST(unlink("job") == 0 && rename("new", "old") == 0);
    MUST(mkdir("inbox", 0700) == 0 && link("mail", "inbox/mail") == 0 && unlink("mail") == 0);
}

static void removed_look(void)
{
    MUST(read(one, &octet, 1) == 1 && octet == 'j' && access("job", F_OK) != 0);
    MUST(read(other, &octet, 1) == 1 && octet == 'o' && write(third, "!", 1) == 1);
    holds("old", "n");
    holds("inbox/mail", "m!");
}

static void asks_for_key(void)
{
    MUST(pkey_alloc(0, 0) == -1 && errno == ENOSPC);
    MUST(syscall(SYS_close, -1) == -1 && errno == EBADF);
    MUST(syscall(SYS_pkey_alloc, 0, 0) == -1 && errno == ENOSPC);
}

int main(int count, char **arguments)
{
    static const struct kind kinds[] = {
        {"expired", expired_enter, expired_look}, {"removed", removed_enter, removed_look},
        {"key", asks_for_key, asks_for_key}, {0},
    };
    return hold(count, arguments, kinds);
}
