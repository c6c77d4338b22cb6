/* Locks, modes, flags and times of open files and mappings. */
#include "holds.h"

#include <stdbool.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>

static struct stat before;

static void map_file(int sharing)
{
    write_file("mapped", "x");
    one = open("mapped", O_RDWR);
    memory = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, sharing, one, 0);
    MUST(memory != MAP_FAILED);
}

static void mapped_lock_enter(void)
{
    map_file(MAP_SHARED);
    MUST(flock(one, LOCK_EX) == 0 && close(one) == 0);
}

static void private_lock_enter(void)
{
    map_file(MAP_PRIVATE);
    MUST(flock(one, LOCK_EX) == 0 && close(one) == 0);
}

static void range_lock_enter(void)
{
    map_file(MAP_SHARED);
    MUST(fcntl(one, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0 && close(one) == 0);
}

static void released_lock_enter(void)
{
    map_file(MAP_SHARED);
    other = open("mapped", O_RDONLY);
    MUST(flock(other, LOCK_EX) == 0 && close(other) == 0 && close(one) == 0);
}

static void unlocked_look(void)
{
    MUST(flock(open("mapped", O_RDONLY), LOCK_EX | LOCK_NB) == 0);
}

static void mapped_lock_look(void)
{
    MUST(flock(open("mapped", O_RDONLY), LOCK_SH | LOCK_NB) == -1 && errno == EWOULDBLOCK);
    MUST(*memory == 'x' && munmap(memory, PAGE) == 0);
    unlocked_look();
}

/* Whether the first line with the key, after a line with the heading, contains the word. */
static bool has_word(const char *path, const char *heading, const char *key, const char *word)
{
    static char text[1 << 18];
    FILE *file = fopen(path, "r");
    MUST(file);
    text[fread(text, 1, sizeof text - 1, file)] = 0;
    fclose(file);
    char *at = strstr(text, heading), *line = at ? strstr(at, key) : NULL;
    return line && strstr(strtok(line, "\n"), word);
}

static void lock_owner_enter(void)
{
    MUST(dup2(open("locked", O_RDWR | O_CREAT, 0600), 9) == 9 && flock(9, LOCK_EX) == 0);
    other = fork();
    if (other == 0)
        pause();
}

static void lock_owner_look(void)
{
    char owner[32];
    snprintf(owner, sizeof owner, "WRITE %d ", getpid());
    MUST(kill(other, SIGKILL) == 0 && has_word("/proc/self/fdinfo/9", "", "lock:", owner));
}

static void memfd_enter(void)
{
    one = memfd_create("program", 0);
    other = open("/bin/true", O_RDONLY);
    MUST(sendfile(one, other, NULL, 1 << 24) > 0 && fchmod(one, 0550) == 0 && fstat(one, &before) == 0);
}

static void time_look(void)
{
    struct stat now;
    MUST(fstat(one, &now) == 0 && now.st_mode == before.st_mode);
    MUST(now.st_mtim.tv_sec == before.st_mtim.tv_sec && now.st_mtim.tv_nsec == before.st_mtim.tv_nsec);
}

static void memfd_look(void)
{
    int status;
    time_look();
    if (fork() == 0)
        _exit(fexecve(one, (char *[]){"true", NULL}, environ));
    MUST(wait(&status) > 0 && status == 0);
}

static void time_enter(void)
{
    map_file(MAP_SHARED);
    *memory = 'y';
    MUST(futimens(one, (struct timespec[]){{1000, 1}, {1000, 1}}) == 0 && fstat(one, &before) == 0);
}

static void pipe_enter(void)
{
    int ends[2];
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGRTMIN);
    MUST(sigprocmask(SIG_BLOCK, &signals, NULL) == 0 && pipe(ends) == 0);
    one = dup2(ends[0], 40), other = ends[1];
    MUST(close(ends[0]) == 0 && fcntl(one, F_SETOWN, getpid()) == 0 && fcntl(one, F_SETSIG, SIGRTMIN) == 0);
    MUST(fcntl(one, F_SETFL, O_ASYNC) == 0);
}

static void pipe_look(void)
{
    sigset_t signals;
    siginfo_t info;
    MUST(fcntl(one, F_GETFL) == O_ASYNC && fcntl(other, F_GETFL) == O_WRONLY);
    MUST(sigprocmask(SIG_BLOCK, NULL, &signals) == 0 && write(other, "x", 1) == 1);
    MUST(sigtimedwait(&signals, &info, &(struct timespec){30, 0}) == SIGRTMIN && info.si_fd == one);
}

static void deleted_watch_enter(void)
{
    one = open("watched", O_RDWR | O_CREAT, 0600);
    other = inotify_init1(IN_NONBLOCK);
    MUST(inotify_add_watch(other, "watched", IN_MODIFY | IN_ATTRIB) == 1 && unlink("watched") == 0);
    MUST(read(other, &(struct inotify_event){0}, sizeof(struct inotify_event)) > 0);
}

static void deleted_watch_look(void)
{
    struct inotify_event event;
    MUST(write(one, "x", 1) == 1 && read(other, &event, sizeof event) > 0 && event.wd == 1 && event.mask == IN_MODIFY);
}

static void hints_enter(void)
{
    memory = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    MUST(madvise(memory, PAGE, MADV_SEQUENTIAL) == 0 && madvise(memory, PAGE, MADV_RANDOM) == 0);
}

static void hints_look(void)
{
    char start[32];
    snprintf(start, sizeof start, "%lx-", (unsigned long)memory);
    MUST(has_word("/proc/self/smaps", start, "VmFlags:", " rr"));
}

int main(int count, char **arguments)
{
    static const struct kind kinds[] = {
        {"mapped-lock", mapped_lock_enter, mapped_lock_look}, {"private-lock", private_lock_enter, mapped_lock_look},
        {"range-lock", range_lock_enter, nothing_look}, {"released-lock", released_lock_enter, unlocked_look},
        {"lock-owner", lock_owner_enter, lock_owner_look}, {"memfd", memfd_enter, memfd_look},
        {"time", time_enter, time_look}, {"pipe", pipe_enter, pipe_look},
        {"deleted-watch", deleted_watch_enter, deleted_watch_look}, {"hints", hints_enter, hints_look}, {0},
    };
    return hold(count, arguments, kinds);
}
