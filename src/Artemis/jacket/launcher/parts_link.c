/*
 * The way from a part's network to those of the other parts: a pair of veth devices, of which one has the part's
 * address. What arrives at the other one is the checkpoint server's to carry, through a packet socket. A tun device
 * would do too, but an ordinary user or a container may lack /dev/net/tun.
 */
#define _GNU_SOURCE
#include "network.h"
#include "launcher.h"
#include "../parts_network.h"
#include "../wire.h"

#include <errno.h>
#include <fcntl.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <linux/ethtool.h>
#include <linux/if_packet.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <linux/veth.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/un.h>
#include <unistd.h>

#define INNER "parts"
#define OUTER "carrier"
#define CARRIER_SOCKET "parts.sock"

/* The server pays for each packet, not for each octet. */
enum { PACKET_OCTETS = 16000, BUFFER_OCTETS = 8 << 20, GIVEN = 3 };

struct named_device {
    struct ifinfomsg device;
    struct rtattr attribute;
    char name[8];
};

static void must(int result, const char *what)
{
    if (result < 0)
        fail(EXIT_KERNEL, "the link to the other parts of the group gets no %s: %s.", what, strerror(errno));
}

/* `ip link add parts type veth peer name carrier` */
static void make_pair(void)
{
    struct {
        struct nlmsghdr head;
        struct named_device inner;
        struct rtattr info, kind;
        char veth[8];
        struct rtattr data, peer;
        struct named_device outer;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = RTM_NEWLINK,
         .nlmsg_flags = NLM_F_REQUEST | NLM_F_CREATE | NLM_F_ACK},
        {{0}, {RTA_LENGTH(8), IFLA_IFNAME}, INNER},
        {RTA_LENGTH(RTA_LENGTH(8) + RTA_LENGTH(RTA_LENGTH(sizeof request.outer))), IFLA_LINKINFO},
        {RTA_LENGTH(8), IFLA_INFO_KIND}, "veth",
        {RTA_LENGTH(RTA_LENGTH(sizeof request.outer)), IFLA_INFO_DATA},
        {RTA_LENGTH(sizeof request.outer), VETH_INFO_PEER},
        {{0}, {RTA_LENGTH(8), IFLA_IFNAME}, OUTER}};
    struct {
        struct nlmsghdr head;
        struct nlmsgerr said;
    } answer;
    int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    int error = write(netlink, &request, sizeof request) < 0 || read(netlink, &answer, sizeof answer) < 0
                    ? errno : -answer.said.error;
    if (error)
        fail(EXIT_KERNEL, "the kernel makes no veth devices, which a group on several nodes needs (%s): sudo modprobe "
             "veth", strerror(error));
    close(netlink);
}

static void give_address(int any, unsigned long request, uint32_t address)
{
    struct ifreq inner = {.ifr_name = INNER};
    memcpy(&inner.ifr_addr, &(struct sockaddr_in){AF_INET, 0, {htonl(address)}, {0}}, sizeof(struct sockaddr_in));
    must(ioctl(any, request, &inner), "address");
}

/* Without ARP a frame goes to the sender's own hardware address, which is the same in all parts. */
static void raise_pair(int any, int host)
{
    struct ethtool_value finished = {ETHTOOL_STXCSUM, 0}; /* checksums, and no packet beyond the MTU */
    must(ioctl(any, SIOCSIFHWADDR, &(struct ifreq){.ifr_name = INNER, .ifr_hwaddr = {ARPHRD_ETHER, "\2\0\0\0\0\1"}}),
         "hardware address");
    must(ioctl(any, SIOCETHTOOL, &(struct ifreq){.ifr_name = INNER, .ifr_data = (void *)&finished}), "checksums");
    must(ioctl(any, SIOCSIFMTU, &(struct ifreq){.ifr_name = INNER, .ifr_mtu = PACKET_OCTETS}), "MTU");
    must(ioctl(any, SIOCSIFMTU, &(struct ifreq){.ifr_name = OUTER, .ifr_mtu = PACKET_OCTETS}), "MTU");
    give_address(any, SIOCSIFADDR, PARTS_NETWORK | (uint32_t)host);
    give_address(any, SIOCSIFNETMASK, PARTS_NETMASK);
    must(ioctl(any, SIOCSIFFLAGS, &(struct ifreq){.ifr_name = OUTER, .ifr_flags = IFF_UP | IFF_NOARP}), "carrier");
    must(ioctl(any, SIOCSIFFLAGS, &(struct ifreq){.ifr_name = INNER, .ifr_flags = IFF_UP | IFF_NOARP}), "carrier");
}

static int open_packets(void)
{
    struct sockaddr_ll outer = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_IP), .sll_ifindex = (int)if_nametoindex(OUTER)};
    int packets = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0), octets = BUFFER_OCTETS;
    must(packets < 0 ? packets : bind(packets, (struct sockaddr *)&outer, sizeof outer), "packet socket");
    if (setsockopt(packets, SOL_SOCKET, SO_RCVBUFFORCE, &octets, sizeof octets) != 0)
        setsockopt(packets, SOL_SOCKET, SO_RCVBUF, &octets, sizeof octets);
    setsockopt(packets, SOL_SOCKET, SO_SNDBUF, &octets, sizeof octets);
    return packets;
}

/* With the tables of TCP the server sees, when the last process has gone, whether its last octets have. */
static void hand_over(const struct options *options)
{
    int given[GIVEN] = {open_packets(), open("/proc/self/net/tcp", O_RDONLY | O_CLOEXEC),
                        open("/proc/self/net/tcp6", O_RDONLY | O_CLOEXEC)};
    size_t octets = (given[GIVEN - 1] < 0 ? GIVEN - 1 : GIVEN) * sizeof *given; /* a kernel may have no IPv6 */
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof given)];
    } control = {.head = {.cmsg_len = CMSG_LEN(octets), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    memcpy(CMSG_DATA(&control.head), given, octets);
    struct sockaddr_un server = {.sun_family = AF_UNIX};
    strncpy(server.sun_path, beside_socket(options, CARRIER_SOCKET), sizeof server.sun_path - 1);
    struct msghdr message = {.msg_name = &server, .msg_namelen = sizeof server, .msg_iov = &(struct iovec){"", 1},
                             .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_SPACE(octets)};
    int sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    must((int)sendmsg(sender, &message, 0), "server");
    close(sender);
    for (int i = 0; i < GIVEN; i++)
        close(given[i]);
}

void link_to_parts(const struct options *options)
{
    int any = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    make_pair();
    raise_pair(any, options->part_host);
    close(any);
    if (!options->sandbox)
        hand_over(options);
    must(close(open(beside_socket(options, COMMON_FOLDER PARTS_NETWORK_FILE), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)),
         "note in the group's common directory");
}
