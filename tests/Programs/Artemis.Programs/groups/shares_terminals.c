/* Pseudo-terminals that the group has made. */
#include "shares.h"

#include <poll.h>
#include <pty.h>
#include <sys/stat.h>
#include <utmp.h>

static int master, tty;
static struct termios settings;
static volatile int resized;

static void make(void)
{
    MUST(openpty(&master, &tty, NULL, NULL, &(struct winsize){.ws_row = 31, .ws_col = 97}) == 0);
    MUST(tcgetattr(tty, &settings) == 0);
}

static int state_of(int fd)
{
    struct pollfd ready = {fd, POLLIN | POLLOUT, 0};
    MUST(poll(&ready, 1, 0) >= 0);
    return ready.revents;
}

static void await_octets(int fd, int octets)
{
    int waiting;
    UNTIL(ioctl(fd, FIONREAD, &waiting) == 0 && waiting == octets);
}

/* One process alone. Lines with their ends, a line that is not ended, and the echo that nobody has read. */
static void lines(void)
{
    static const char echo[] = "one\r\ntwo^\b^C^\b^J\r\nthree";
    struct termios now;
    struct winsize size;
    struct stat file;
    char name[32];
    make();
    MUST(ptsname_r(master, name, sizeof name) == 0 && fchmod(tty, 0640) == 0);
    settings.c_cc[VERASE] = '#';
    MUST(tcsetattr(tty, TCSANOW, &settings) == 0);
    put(master, "one\rtwo\026\003\026\n\004\004\rthree");
    await_octets(master, sizeof echo - 1);
    hold();
    MUST(!strcmp(ptsname(master), name) && !strcmp(ttyname(tty), name));
    MUST(stat(name, &file) == 0 && (file.st_mode & 0777) == 0640);
    MUST(tcgetattr(tty, &now) == 0 && now.c_lflag == settings.c_lflag && now.c_iflag == settings.c_iflag);
    MUST(ioctl(tty, TIOCGWINSZ, &size) == 0 && size.ws_row == 31 && size.ws_col == 97);
    expect(master, echo);
    expect(tty, "one\n");
    expect(tty, "two\003\n");
    expect(tty, "");
    expect(tty, "\n");
    put(master, "##ow\r");
    expect(tty, "throw\n");
}

static size_t fill(int fd, size_t piece)
{
    static unsigned char octets[251 * 32];
    size_t sent = 0;
    for (size_t i = 0; i < sizeof octets; i++)
        octets[i] = i % 251;
    MUST(fcntl(fd, F_SETFL, O_NONBLOCK) == 0);
    for (int refused = 0; refused < 5;) {
        ssize_t more = write(fd, octets + sent % 251, piece);
        if (more > 0)
            sent += (size_t)more;
        else if (++refused)
            rest_ms(5); /* the kernel makes room a moment later */
    }
    return sent;
}

static void drain(int fd, size_t sent)
{
    unsigned char octets[4096];
    size_t all = 0;
    for (ssize_t got; (got = read(fd, octets, sizeof octets)) > 0;)
        for (ssize_t i = 0; i < got; i++)
            MUST(octets[i] == all++ % 251);
    MUST(all == sent);
}

/* Both directions hold all that they can, which depends on the pieces. */
static void full(void)
{
    static const size_t pieces[] = {1, 100, 256, 1024, 1792, 4096};
    enum { COUNT = sizeof pieces / sizeof *pieces };
    struct {
        int master, tty;
        size_t in, out;
    } all[COUNT];
    for (int i = 0; i < COUNT; i++) {
        make();
        cfmakeraw(&settings);
        MUST(tcsetattr(tty, TCSANOW, &settings) == 0);
        all[i] = (typeof(*all)){master, tty, fill(master, pieces[i]), fill(tty, pieces[i])};
    }
    hold();
    for (int i = 0; i < COUNT; i++) {
        drain(all[i].tty, all[i].in);
        drain(all[i].master, all[i].out);
    }
}

/* Packet mode, Ctrl-S, and no further tty. */
static void modes(void)
{
    char got[16];
    int is_set = 0;
    make();
    put(tty, "before");
    put(master, "\023");
    UNTIL(!(state_of(tty) & POLLOUT));
    MUST(ioctl(master, TIOCPKT, &(int){1}) == 0 && ioctl(tty, TIOCEXCL) == 0);
    hold();
    MUST(ioctl(tty, TIOCGEXCL, &is_set) == 0 && is_set && !(state_of(tty) & POLLOUT));
    MUST(read(master, got, sizeof got) == 7 && !memcmp(got, "\0before", 7));
    put(master, "\021");
    MUST(read(master, got, sizeof got) == 1 && got[0] == TIOCPKT_START && (state_of(tty) & POLLOUT));
}

/* One whose tty is closed, and one whose master is. */
static void closed(void)
{
    make();
    int left = tty, gone = master;
    make();
    put(tty, "last words");
    MUST(close(tty) == 0 && close(gone) == 0);
    hold();
    expect(master, "last words");
    MUST(read(master, &gone, 1) == -1 && errno == EIO && (state_of(left) & POLLHUP));
    expect(left, "");
}

static void on_resize(int number)
{
    resized = number;
}

static void job(void)
{
    int terminal = open("/dev/tty", O_RDWR);
    MUST(setpgid(0, 0) == 0 && tcsetpgrp(terminal, getpid()) == 0);
    signal(SIGWINCH, on_resize);
    signal(SIGINT, SIG_DFL); /* tests that a script has put into the background ignore it */
    hold();
    MUST(!resized && tcgetpgrp(terminal) == getpid() && tcgetsid(0) == getppid());
    others->done++; /* first: Ctrl-C may come as soon as it has said that */
    put(terminal, "ready");
    for (;;)
        pause();
}

/* A session with a job in the foreground, and a process that has given the terminal up. */
static void session(void)
{
    make();
    pid_t leader = member();
    if (!leader) {
        signal(SIGTTOU, SIG_IGN);
        MUST(close(master) == 0 && login_tty(tty) == 0);
        if (!member()) {
            MUST(ioctl(0, TIOCNOTTY) == 0);
            hold();
            MUST(open("/dev/tty", O_RDWR) == -1);
            done();
        }
        pid_t child = member();
        if (!child)
            job();
        hold();
        MUST(status_of(child) == SIGINT && wait(NULL) > 0);
        done();
    }
    hold();
    expect(master, "ready");
    put(master, "\003");
    MUST(status_of(leader) == 0);
}

/* The job in the foreground has ended, and its shell has not taken the terminal back. */
static void between(void)
{
    make();
    if (!member()) {
        signal(SIGTTOU, SIG_IGN);
        MUST(login_tty(tty) == 0);
        pid_t child = fork();
        if (!child)
            _exit(setpgid(0, 0) || tcsetpgrp(0, getpid()));
        MUST(status_of(child) == 0);
        hold();
        MUST(tcgetpgrp(0) == child && kill(child, 0) == -1);
        done();
    }
    hold();
}

static void unopened(void)
{
    master = posix_openpt(O_RDWR | O_NOCTTY);
    MUST(unlockpt(master) == 0);
    if (!member()) {
        hold();
        done();
    }
    hold();
    MUST(!(state_of(master) & POLLHUP));
}

KINDS({"lines", lines}, {"full", full}, {"modes", modes}, {"closed", closed}, {"session", session},
      {"between", between}, {"unopened", unopened})
