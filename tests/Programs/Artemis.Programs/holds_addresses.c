/* Sockets whose address or state is hard to recreate. */
#include "holds.h"
#include "ports.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

static struct sockaddr_in address;

static void set(int fd, int level, int name, int value)
{
    MUST(setsockopt(fd, level, name, &value, sizeof value) == 0);
}

static struct sockaddr_in name_of(int fd)
{
    struct sockaddr_in name = {0};
    MUST(getsockname(fd, &name, &(socklen_t){sizeof name}) == 0);
    return name;
}

static int bound(int fd, const char *host)
{
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = inet_addr(host);
    if (!address.sin_port && address.sin_addr.s_addr == htonl(INADDR_LOOPBACK))
        bind_to_kept_port(fd, &address, sizeof address);
    else
        MUST(bind(fd, &address, sizeof address) == 0);
    address = name_of(fd);
    return fd;
}

static int connected(int type)
{
    int fd = socket(AF_INET, type, 0);
    MUST(connect(fd, &address, sizeof address) == 0);
    return fd;
}

static void address_look(void)
{
    struct sockaddr_in now = name_of(one);
    MUST(now.sin_family == AF_INET && now.sin_addr.s_addr == address.sin_addr.s_addr);
    MUST(now.sin_port == address.sin_port);
}

static void freebind_enter(void)
{
    one = socket(AF_INET, SOCK_STREAM, 0);
    set(one, IPPROTO_IP, IP_FREEBIND, 1);
    MUST(listen(bound(one, "203.0.113.77"), 1) == 0);
}

static void freebind_cleared_enter(void)
{
    freebind_enter();
    set(one, IPPROTO_IP, IP_FREEBIND, 0);
}

enum { LISTENERS = 3, CLIENTS = 8 };
static struct pollfd listeners[LISTENERS];
static int clients[CLIENTS], servers[CLIENTS];

static int accept_at_any(void)
{
    MUST(poll(listeners, LISTENERS, 30000) == 1);
    for (int i = 0; i < LISTENERS; i++)
        if (listeners[i].revents)
            return accept(listeners[i].fd, NULL, NULL);
    return -1;
}

static void reuseport_enter(void)
{
    for (int i = 0; i < LISTENERS; i++) {
        listeners[i] = (struct pollfd){.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
        set(listeners[i].fd, SOL_SOCKET, SO_REUSEPORT, 1);
        MUST(listen(bound(listeners[i].fd, "127.0.0.1"), CLIENTS) == 0);
    }
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = connected(SOCK_STREAM);
        servers[i] = accept_at_any();
    }
}

static void reuseport_look(void)
{
    for (int i = 0; i < CLIENTS; i++) {
        MUST(write(clients[i], "x", 1) == 1 && read(servers[i], &octet, 1) == 1);
        MUST(connected(SOCK_STREAM) >= 0 && accept_at_any() >= 0);
    }
    one = socket(AF_INET, SOCK_STREAM, 0); /* as a reload does */
    set(one, SOL_SOCKET, SO_REUSEPORT, 1);
    MUST(listen(bound(one, "127.0.0.1"), 1) == 0);
}

static void shut_enter(void)
{
    other = bound(socket(AF_INET, SOCK_DGRAM, 0), "127.0.0.1");
    one = connected(SOCK_DGRAM);
    MUST(shutdown(one, SHUT_WR) == 0);
}

static void shut_look(void)
{
    MUST(send(one, "x", 1, MSG_NOSIGNAL) == -1 && errno == EPIPE);
}

static void connect_pair(void)
{
    third = bound(socket(AF_INET, SOCK_STREAM, 0), "127.0.0.1");
    MUST(listen(third, 1) == 0);
    one = connected(SOCK_STREAM);
    other = accept(third, NULL, NULL);
    address = name_of(one);
    close(third);
}

static void closed_enter(void)
{
    connect_pair();
    MUST(shutdown(one, SHUT_WR) == 0 && read(other, &octet, 1) == 0 && close(other) == 0 && read(one, &octet, 1) == 0);
}

static void reset_enter(void)
{
    connect_pair();
    MUST(setsockopt(other, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)) == 0);
    MUST(close(other) == 0 && read(one, &octet, 1) == -1);
}

static void portless_enter(void)
{
    one = socket(AF_INET, SOCK_STREAM, 0);
    set(one, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    bound(one, "127.0.0.2");
}

static const struct sockaddr_un first = {AF_UNIX, "first"}, second = {AF_UNIX, "second"};

static int named(int type, const struct sockaddr_un *name)
{
    int fd = socket(AF_UNIX, type, 0);
    MUST(bind(fd, name, sizeof *name) == 0);
    return fd;
}

static void datagram_enter(void)
{
    one = named(SOCK_DGRAM, &first);
    other = named(SOCK_DGRAM, &second);
    MUST(connect(one, &second, sizeof second) == 0 && write(one, "x", 1) == 1);
}

static void mutual_enter(void)
{
    datagram_enter();
    MUST(connect(other, &first, sizeof first) == 0);
}

static void own_peer_enter(void)
{
    one = other = named(SOCK_DGRAM, &first);
    MUST(connect(one, &first, sizeof first) == 0 && write(one, "x", 1) == 1);
}

static void name_look(void)
{
    struct sockaddr_un name = {0};
    MUST(getsockname(one, &name, &(socklen_t){sizeof name}) == 0 && strcmp(name.sun_path, "first") == 0);
}

static void datagram_look(void)
{
    name_look();
    MUST(recv(other, &octet, 1, MSG_DONTWAIT) == 1 && octet == 'x');
    MUST(write(one, "y", 1) == 1 && recv(other, &octet, 1, MSG_DONTWAIT) == 1 && octet == 'y');
}

static void peer_gone_enter(void)
{
    datagram_enter();
    close(other);
}

static void call_and_close(void)
{
    other = socket(AF_UNIX, SOCK_STREAM, 0);
    MUST(connect(other, &first, sizeof first) == 0 && write(other, "x", 1) == 1 && close(other) == 0);
}

static void waiting_look(void)
{
    other = accept(one, NULL, NULL);
    MUST(read(other, &octet, 1) == 1 && read(other, &octet, 1) == 0 && close(other) == 0);
}

static void first_waiting_enter(void)
{
    one = named(SOCK_STREAM | SOCK_NONBLOCK, &first);
    MUST(listen(one, 4) == 0);
    call_and_close();
}

static void waiting_enter(void)
{
    first_waiting_enter();
    waiting_look();
    call_and_close();
}

int main(int count, char **arguments)
{
    static const struct kind kinds[] = {
        {"freebind", freebind_enter, address_look}, {"freebind-cleared", freebind_cleared_enter, address_look},
        {"reuseport", reuseport_enter, reuseport_look}, {"shut", shut_enter, shut_look},
        {"closed", closed_enter, address_look}, {"reset", reset_enter, address_look},
        {"portless", portless_enter, address_look}, {"datagram", datagram_enter, datagram_look},
        {"mutual", mutual_enter, datagram_look}, {"own-peer", own_peer_enter, datagram_look},
        {"peer-gone", peer_gone_enter, name_look}, {"waiting", waiting_enter, waiting_look},
        {"first-waiting", first_waiting_enter, waiting_look}, {0},
    };
    return hold(count, arguments, kinds);
}
