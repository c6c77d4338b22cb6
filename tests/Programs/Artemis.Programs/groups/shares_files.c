/* Open files of every kind that a fork hands down. */
#include "shares.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/timerfd.h>

static void offset(void)
{
    int file = open("file", O_RDWR | O_CREAT, 0600), apart = open("file", O_RDONLY | O_CLOEXEC);
    put(file, "one ");
    pid_t child = member();
    if (!child) {
        MUST(dup2(file, 900) == 900 && close(file) == 0);
        hold();
        put(900, "two ");
        MUST(fcntl(file, F_GETFD) == -1 && fcntl(900, F_GETFD) == 0 && fcntl(apart, F_GETFD) == FD_CLOEXEC);
        done();
    }
    hold();
    MUST(status_of(child) == 0);
    put(file, "three");
    expect(apart, "one two three");
}

static void pipes(void)
{
    int ends[2];
    MUST(pipe(ends) == 0 && mkfifo("named", 0600) == 0);
    pid_t child = member();
    int named = open("named", child ? O_RDONLY : O_WRONLY);
    if (!child) {
        put(ends[1], "before ");
        put(named, "by name");
        hold();
        put(ends[1], "after");
        done();
    }
    close(ends[1]);
    hold();
    MUST(status_of(child) == 0);
    expect(ends[0], "before after");
    expect(ends[0], "");
    expect(named, "by name");
    expect(named, "");
}

static void watch(int epoll, int fd)
{
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) == 0);
}

static void await(int epoll, int fd)
{
    struct epoll_event event;
    MUST(epoll_wait(epoll, &event, 1, 30000) == 1 && event.data.fd == fd);
    MUST(epoll_ctl(epoll, EPOLL_CTL_DEL, fd, NULL) == 0);
}

static void events(void)
{
    eventfd_t count;
    int epoll = epoll_create1(0), event = eventfd(5, 0), timer = timerfd_create(CLOCK_MONOTONIC, 0);
    watch(epoll, event);
    watch(epoll, timer);
    if (!member()) {
        hold();
        await(epoll, event);
        MUST(eventfd_write(event, 2) == 0);
        MUST(timerfd_settime(timer, 0, &(struct itimerspec){.it_value.tv_nsec = 1000}, NULL) == 0);
        done();
    }
    hold();
    UNTIL(others->done);
    await(epoll, timer);
    MUST(eventfd_read(event, &count) == 0 && count == 7);
}

static void signals(void)
{
    pid_t child = member();
    if (!child) {
        sigset_t one;
        MUST(sigemptyset(&one) == 0 && sigaddset(&one, SIGUSR1) == 0 && sigprocmask(SIG_BLOCK, &one, NULL) == 0);
        int epoll = epoll_create1(0), taken = signalfd(-1, &one, 0);
        watch(epoll, taken);
        hold();
        await(epoll, taken);
        done();
    }
    hold();
    MUST(kill(child, SIGUSR1) == 0 && status_of(child) == 0);
}

static void notices(void)
{
    struct inotify_event event;
    int file = open("file", O_RDWR | O_CREAT, 0600), inotify = inotify_init();
    int number = inotify_add_watch(inotify, "file", IN_MODIFY);
    MUST(inotify_add_watch(inotify, ".", IN_DELETE_SELF) > number); /* nobody has that open */
    if (!member()) {
        hold();
        put(file, "changed");
        done();
    }
    close(file);
    hold();
    MUST(read(inotify, &event, sizeof event) == sizeof event && event.wd == number);
}

static void locks(void)
{
    struct flock own = {.l_type = F_WRLCK, .l_len = 10}, of_file = {.l_type = F_WRLCK, .l_start = 10, .l_len = 10};
    int file = open("file", O_RDWR | O_CREAT, 0600), apart = open("file", O_RDWR), looked[2];
    MUST(pipe(looked) == 0 && flock(file, LOCK_EX) == 0 && fcntl(file, F_OFD_SETLK, &of_file) == 0);
    pid_t child = member();
    if (!child) {
        MUST(fcntl(file, F_SETLK, &own) == 0);
        hold();
        expect(looked[0], "looked");
        done();
    }
    hold();
    MUST(fcntl(file, F_GETLK, &own) == 0 && own.l_pid == child && close(file) == 0);
    MUST(flock(apart, LOCK_EX | LOCK_NB) == -1 && fcntl(apart, F_OFD_SETLK, &of_file) == -1);
    put(looked[1], "looked");
    MUST(status_of(child) == 0 && flock(apart, LOCK_EX | LOCK_NB) == 0 && fcntl(apart, F_OFD_SETLK, &of_file) == 0);
}

static void name_space(void)
{
    if (!member()) {
        MUST(dup2(open("/proc/self/ns/net", O_RDONLY), 0) == 0);
        hold();
        done();
    }
    hold();
}

/* One offset for both; and it shows the process as it is now. */
static void of_process(void)
{
    char text[1 << 16], address[32];
    int status = open("/proc/self/status", O_RDONLY), maps = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    pid_t child = member();
    if (!child) {
        MUST(read(status, text, 3) == 3);
        hold();
        MUST(read(status, text, 3) == 3 && !memcmp(text, "e:\t", 3) && fcntl(maps, F_GETFD) == FD_CLOEXEC);
        done();
    }
    hold();
    MUST(status_of(child) == 0 && read(status, text, 12) == 12 && !memcmp(text, "shares_files", 12));
    snprintf(address, sizeof address, "%lx-", (unsigned long)shared_memory(1 << 20));
    FILE *lines = fdopen(maps, "r");
    while (fgets(text, sizeof text, lines) && !strstr(text, address))
        continue;
    MUST(strstr(text, address));
}

KINDS({"offset", offset}, {"pipes", pipes}, {"events", events}, {"signals", signals}, {"notices", notices},
      {"locks", locks}, {"namespace", name_space}, {"of-process", of_process})
