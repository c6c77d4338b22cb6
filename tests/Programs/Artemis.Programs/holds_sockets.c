/* Sockets: their names, peers, options, and what waits in them. */
#include "holds.h"
#include "ports.h"

#include <arpa/inet.h>
#include <linux/filter.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

/* A name that is bound is given from the folder where the program is. */
static struct sockaddr_un named(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    strcpy(address.sun_path, name);
    return address;
}

static int bound_to(const char *name, int type)
{
    struct sockaddr_un address = named(name);
    int made = socket(AF_UNIX, type, 0);
    MUST(made >= 0 && bind(made, (struct sockaddr *)&address, sizeof address) == 0);
    return made;
}

static void reaches(const char *name)
{
    struct sockaddr_un address = named(name);
    int client = socket(AF_UNIX, SOCK_STREAM, 0);
    MUST(connect(client, (struct sockaddr *)&address, sizeof address) == 0);
}

static void is_read(int from, const char *text)
{
    char got[64] = "";
    MUST(recv(from, got, sizeof got, MSG_DONTWAIT) == (ssize_t)strlen(text) && !strcmp(got, text));
}

static void elsewhere_enter(void)
{
    MUST(mkdir("run", 0700) == 0 && chdir("run") == 0);
    one = bound_to("name", SOCK_STREAM);
    MUST(listen(one, 4) == 0 && chdir("..") == 0);
    write_file("name", "precious");
}

static void elsewhere_look(void)
{
    holds("name", "precious");
    reaches("run/name");
}

static void renamed_enter(void)
{
    one = bound_to("draft", SOCK_STREAM);
    MUST(listen(one, 4) == 0 && rename("draft", "final") == 0);
}

static void renamed_look(void)
{
    reaches("final");
}

static void nameless_enter(void)
{
    one = bound_to("name", SOCK_STREAM);
    MUST(unlink("name") == 0);
    write_file("name", "precious");
}

static void nameless_look(void)
{
    holds("name", "precious");
}

static void mailbox_enter(void)
{
    struct sockaddr_un address = named("box");
    one = bound_to("box", SOCK_DGRAM);
    int client = socket(AF_UNIX, SOCK_DGRAM, 0);
    MUST(sendto(client, "first", 5, 0, (struct sockaddr *)&address, sizeof address) == 5);
    MUST(sendto(client, "second", 6, 0, (struct sockaddr *)&address, sizeof address) == 6);
}

static void mailbox_look(void)
{
    is_read(one, "first");
    is_read(one, "second");
}

static void pair_enter(void)
{
    int ends[2];
    MUST(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) == 0);
    one = ends[0], other = ends[1];
    MUST(send(one, "first", 5, 0) == 5 && send(one, "", 0, 0) == 0);
    MUST(send(one, "second", 6, 0) == 6 && shutdown(one, SHUT_WR) == 0);
}

static void pair_look(void)
{
    is_read(other, "first");
    MUST(recv(other, &octet, 1, MSG_DONTWAIT) == 0);
    is_read(other, "second");
    MUST(recv(other, &octet, 1, MSG_DONTWAIT) == 0);
}

static void udp_enter(void)
{
    struct sockaddr_in there = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    one = socket(AF_INET, SOCK_DGRAM, 0), other = socket(AF_INET, SOCK_DGRAM, 0);
    bind_to_kept_port(one, &there, sizeof there);
    MUST(connect(other, (struct sockaddr *)&there, sizeof there) == 0);
}

static void udp_look(void)
{
    MUST(send(other, "word", 4, 0) == 4);
    is_read(one, "word");
}

/* Connected to itself: accepted over TCP, and not accepted yet. */
static void itself_enter(void)
{
    struct sockaddr_in there = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    one = socket(AF_INET, SOCK_STREAM, 0), other = socket(AF_INET, SOCK_STREAM, 0);
    bind_to_kept_port(one, &there, sizeof there);
    MUST(listen(one, 4) == 0);
    MUST(connect(other, (struct sockaddr *)&there, sizeof there) == 0);
    third = accept(one, NULL, NULL);
}

static void itself_look(void)
{
    MUST(send(other, "word", 4, 0) == 4 && recv(third, &octet, 1, 0) == 1 && octet == 'w');
}

static void unaccepted_enter(void)
{
    struct sockaddr_un address = named("name");
    one = bound_to("name", SOCK_STREAM), other = socket(AF_UNIX, SOCK_STREAM, 0);
    MUST(listen(one, 4) == 0 && connect(other, (struct sockaddr *)&address, sizeof address) == 0);
}

static void unaccepted_look(void)
{
    third = accept(one, NULL, NULL);
    itself_look();
}

static const struct { int level, name, value; } options[] = {
    {IPPROTO_IP, IP_TOS, 0x10}, {SOL_SOCKET, SO_PRIORITY, 5}, {IPPROTO_IP, IP_TTL, 3}, {IPPROTO_TCP, TCP_CORK, 1},
    {IPPROTO_TCP, TCP_SYNCNT, 2}, {IPPROTO_TCP, TCP_NOTSENT_LOWAT, 16384}, {IPPROTO_IP, IP_FREEBIND, 1},
};

static void options_enter(void)
{
    one = socket(AF_INET, SOCK_STREAM, 0);
    for (unsigned i = 0; i < sizeof options / sizeof *options; i++)
        MUST(setsockopt(one, options[i].level, options[i].name, &options[i].value, sizeof(int)) == 0);
}

static void options_look(void)
{
    for (unsigned i = 0; i < sizeof options / sizeof *options; i++) {
        int value = -1;
        socklen_t length = sizeof value;
        MUST(getsockopt(one, options[i].level, options[i].name, &value, &length) == 0 && value == options[i].value);
    }
}

static void on_its_way_enter(void)
{
    int ends[2];
    union {
        char room[CMSG_SPACE(sizeof(int))];
        struct cmsghdr head;
    } control = {.head = {CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS}};
    struct iovec part = {"x", 1};
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control,
    };
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    one = ends[1];
    memcpy(CMSG_DATA(&control.head), &ends[0], sizeof(int));
    MUST(sendmsg(ends[0], &message, 0) == 1);
}

static void filter_enter(void)
{
    struct sock_filter all[] = {BPF_STMT(BPF_RET | BPF_K, 65535)};
    struct sock_fprog program = {1, all};
    one = socket(AF_INET, SOCK_DGRAM, 0);
    MUST(setsockopt(one, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0);
}

int main(int count, char **arguments)
{
    static const struct kind kinds[] = {
        {"elsewhere", elsewhere_enter, elsewhere_look}, {"renamed", renamed_enter, renamed_look},
        {"nameless", nameless_enter, nameless_look}, {"mailbox", mailbox_enter, mailbox_look},
        {"pair", pair_enter, pair_look}, {"udp", udp_enter, udp_look}, {"options", options_enter, options_look},
        {"on-its-way", on_its_way_enter, open_look}, {"filter", filter_enter, open_look},
        {"itself", itself_enter, itself_look}, {"unaccepted", unaccepted_enter, unaccepted_look}, {0},
    };
    return hold(count, arguments, kinds);
}
