/*
 * A network that leads nowhere: what the program says to others leaves through its door, or not at all. Every address
 * is this machine's there, so that the door can call in the name of who has called it.
 */
#define _GNU_SOURCE
#include "network.h"
#include "launcher.h"
#include "../wire.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

static int raise_loopback(void)
{
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_LOOPBACK | IFF_RUNNING};
    int any = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (ioctl(any, SIOCSIFFLAGS, &loopback) != 0 || ioctl(any, SIOCGIFINDEX, &loopback) != 0)
        fail(EXIT_KERNEL, "the loopback of the group's network cannot be brought up: %s.", strerror(errno));
    close(any);
    return loopback.ifr_ifindex;
}

/* `ip route add local default dev lo table main`; the answer is 0, or the number of an error. */
static int make_all_local(int family, int loopback)
{
    struct {
        struct nlmsghdr head;
        struct rtmsg route;
        struct rtattr attribute;
        int device;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = RTM_NEWROUTE,
         .nlmsg_flags = NLM_F_REQUEST | NLM_F_CREATE | NLM_F_ACK},
        {.rtm_family = (unsigned char)family, .rtm_table = RT_TABLE_MAIN, .rtm_protocol = RTPROT_BOOT,
         .rtm_scope = RT_SCOPE_HOST, .rtm_type = RTN_LOCAL},
        {RTA_LENGTH(sizeof loopback), RTA_OIF}, loopback};
    struct {
        struct nlmsghdr head;
        struct nlmsgerr said;
    } answer;
    int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    int error = write(netlink, &request, sizeof request) < 0 || read(netlink, &answer, sizeof answer) < 0
                    ? errno : -answer.said.error;
    close(netlink);
    return error;
}

/* Where /proc/sys may not be written to, each of these is done without. */
static void set(const char *name, const char *value)
{
    int file = open(join("/proc/sys/net/", name, ""), O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return;
    if (write(file, value, strlen(value)) < 0)
        warn("net/%s cannot be set in the group's network: %s.", name, strerror(errno));
    close(file);
}

void set_up_network(const struct options *options)
{
    int loopback = raise_loopback(), error = make_all_local(AF_INET, loopback);
    if (error)
        fail(EXIT_KERNEL, "the group's network gets no route: %s.", strerror(error));
    probe_loopback();
    make_all_local(AF_INET6, loopback); /* a kernel may have none */
    set("ipv6/ip_nonlocal_bind", "1");
    set("ipv4/tcp_syncookies", "0"); /* a connection that waits for its turn can be seen */
    set("ipv4/ip_unprivileged_port_start", "0");
    /* Each checkpoint copies what these buffers hold, and the loopback needs no more. */
    if (!options->part_host && has_current_jacket(options)) {
        set("ipv4/tcp_rmem", "4096 131072 524288");
        set("ipv4/tcp_wmem", "4096 16384 524288");
    }
    if (!ends_can_be_seen())
        fail(EXIT_KERNEL, "this kernel does not tell of TCP sockets, which a door needs: sudo modprobe tcp_diag");
    if (close(open(beside_socket(options, COMMON_FOLDER OWN_NETWORK_FILE), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)) != 0)
        fail(EXIT_SYSTEM, "the group's common directory cannot be written to: %s.", strerror(errno));
}
