/* Sockets between processes, with what is on its way. */
#include "ports.h"
#include "shares.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

static const struct sockaddr_un named = {AF_UNIX, "socket"};

/* Sends numbered octets until they are enough, or nothing more fits; how many. */
static size_t fill(int fd, size_t enough)
{
    static unsigned char octets[251 * 128];
    size_t sent = 0;
    for (size_t i = 0; i < sizeof octets; i++)
        octets[i] = i % 251;
    ssize_t more;
    while (sent < enough && (more = send(fd, octets + sent % 251, sizeof octets - 251, MSG_DONTWAIT)) > 0)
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

static void talk(int here, int there, size_t enough)
{
    size_t sent = fill(here, enough);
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
    talk(ends[0], ends[1], SIZE_MAX);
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
    talk(here, accept(listener, NULL, NULL), SIZE_MAX);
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
    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    MUST(type != SOCK_STREAM || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0);
    bind_to_kept_port(fd, address, sizeof *address);
    MUST(type != SOCK_STREAM || listen(fd, 8) == 0);
    return fd;
}

static void by_tcp(size_t enough)
{
    struct sockaddr_in address, peer;
    int listener = bound(SOCK_STREAM, &address), here = connected(SOCK_STREAM, &address, sizeof address);
    talk(here, accept(listener, NULL, NULL), enough);
    MUST(getsockopt(here, SOL_SOCKET, SO_PEERNAME, &peer, &(socklen_t){sizeof peer}) == 0);
    MUST(peer.sin_port == address.sin_port);
    put(connected(SOCK_STREAM, &address, sizeof address), "anew");
    expect(accept(listener, NULL, NULL), "anew");
}

static void tcp(void)
{
    by_tcp(1);
}

static void tcp_full(void)
{
    by_tcp(SIZE_MAX);
}

/* The sender has closed its end. */
static void left_behind(size_t enough, int is_accepted)
{
    struct sockaddr_in address;
    int listener = bound(SOCK_STREAM, &address), sender = connected(SOCK_STREAM, &address, sizeof address);
    int reader = is_accepted ? accept(listener, NULL, NULL) : -1;
    size_t sent = fill(sender, enough);
    close(sender);
    if (!member()) {
        hold();
        MUST(drain(is_accepted ? reader : accept(listener, NULL, NULL)) == sent);
        done();
    }
    hold();
}

static void tcp_closed(void)
{
    left_behind(1, 1);
}

static void tcp_closed_full(void)
{
    left_behind(SIZE_MAX, 1);
}

static void tcp_unaccepted(void)
{
    left_behind(1, 0);
}

/* A listener of IPv6 that takes IPv4 too, and one that does not. */
static void families(void)
{
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    int both = socket(AF_INET6, SOCK_STREAM, 0), only = socket(AF_INET6, SOCK_DGRAM, 0), yes = 1;
    MUST(setsockopt(only, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof yes) == 0);
    MUST(setsockopt(both, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0);
    MUST(inet_pton(AF_INET6, "::ffff:127.0.0.1", &six.sin6_addr) == 1);
    bind_to_kept_port(both, &six, sizeof six);
    MUST(listen(both, 8) == 0);
    struct sockaddr_in four = {AF_INET, six.sin6_port, {htonl(INADDR_LOOPBACK)}, {0}};
    int here = connected(SOCK_STREAM, &four, sizeof four);
    talk(here, accept(both, NULL, NULL), 1);
    MUST(getsockopt(only, IPPROTO_IPV6, IPV6_V6ONLY, &yes, &(socklen_t){sizeof yes}) == 0 && yes);
}

static void udp(void)
{
    struct sockaddr_in address, from;
    char text[8];
    int box = bound(SOCK_DGRAM, &address);
    if (!member()) {
        int sender = connected(SOCK_DGRAM, &address, sizeof address);
        put(sender, "one");
        put(sender, "two");
        hold();
        expect(sender, "two");
        done();
    }
    hold();
    expect(box, "one");
    MUST(recvfrom(box, text, sizeof text, 0, (void *)&from, &(socklen_t){sizeof from}) == 3);
    MUST(sendto(box, text, 3, 0, (void *)&from, sizeof from) == 3 && recv(box, text, 1, MSG_DONTWAIT) == -1);
}

KINDS({"pair", pair}, {"by-name", by_name}, {"mailbox", mailbox}, {"tcp", tcp}, {"tcp-full", tcp_full},
      {"tcp-closed", tcp_closed}, {"tcp-closed-full", tcp_closed_full}, {"tcp-unaccepted", tcp_unaccepted},
      {"families", families}, {"udp", udp})
