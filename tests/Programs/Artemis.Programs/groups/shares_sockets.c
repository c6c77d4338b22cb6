/* Sockets between processes, with what is on its way. */
#include "shares.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

static const struct sockaddr_un named = {AF_UNIX, "socket"};

/* Sends numbered octets until nothing more fits; how many. */
static size_t fill(int fd)
{
    static unsigned char octets[251 * 256];
    size_t sent = 0;
    for (size_t i = 0; i < sizeof octets; i++)
        octets[i] = i % 251;
    for (ssize_t more; (more = send(fd, octets + sent % 251, sizeof octets - 251, MSG_DONTWAIT)) > 0;)
        sent += (size_t)more;
    return sent;
}

/* Reads them to their end; how many. */
static size_t drain(int fd)
{
    unsigned char octets[4096];
    size_t all = 0;
    for (ssize_t got; (got = read(fd, octets, sizeof octets)) != 0;) {
        MUST(got > 0);
        for (ssize_t i = 0; i < got; i++)
            MUST(octets[i] == all++ % 251);
    }
    return all;
}

static void talk(int here, int there)
{
    size_t sent = fill(here);
    if (!member()) {
        close(here);
        put(there, "before ");
        hold();
        MUST(drain(there) == sent);
        put(there, "after");
        done();
    }
    close(there);
    MUST(shutdown(here, SHUT_WR) == 0);
    hold();
    MUST(wait(NULL) > 0);
    expect(here, "before after");
    expect(here, "");
}

static void pair(void)
{
    int ends[2];
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    talk(ends[0], ends[1]);
}

static int connected(int type, const void *address, socklen_t octets)
{
    int fd = socket(*(const sa_family_t *)address, type, 0);
    MUST(connect(fd, address, octets) == 0);
    return fd;
}

static void by_name(void)
{
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    MUST(bind(listener, (const void *)&named, sizeof named) == 0 && listen(listener, 8) == 0);
    int here = connected(SOCK_STREAM, &named, sizeof named);
    talk(here, accept(listener, NULL, NULL));
    put(connected(SOCK_STREAM, &named, sizeof named), "anew");
    expect(accept(listener, NULL, NULL), "anew");
}

static void mailbox(void)
{
    int sender = socket(AF_UNIX, SOCK_DGRAM, 0), box = socket(AF_UNIX, SOCK_DGRAM, 0);
    MUST(bind(box, (const void *)&named, sizeof named) == 0);
    if (!member()) {
        MUST(close(box) == 0 && connect(sender, (const void *)&named, sizeof named) == 0);
        put(sender, "before");
        hold();
        put(sender, "after");
        done();
    }
    hold();
    expect(box, "before");
    expect(box, "after");
}

static int bound(int type, struct sockaddr_in *address)
{
    int fd = socket(AF_INET, type, 0);
    socklen_t octets = sizeof *address;
    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    MUST(bind(fd, (void *)address, octets) == 0 && getsockname(fd, (void *)address, &octets) == 0);
    MUST(type != SOCK_STREAM || listen(fd, 8) == 0);
    return fd;
}

static void tcp(void)
{
    struct sockaddr_in address;
    int listener = bound(SOCK_STREAM, &address), here = connected(SOCK_STREAM, &address, sizeof address);
    talk(here, accept(listener, NULL, NULL));
}

KINDS({"pair", pair}, {"by-name", by_name}, {"mailbox", mailbox}, {"tcp", tcp})
