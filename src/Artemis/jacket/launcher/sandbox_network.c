/* The sandbox has only a loopback device. That gets the machine's addresses, and its rules for binding. */
#define _GNU_SOURCE
#include "sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/ipv6.h>

enum { LOOPBACK_INDEX = 1, SETTINGS = 3, VALUE_BYTES = 16, IPV6_BITS = 128 };

static const char *const settings[SETTINGS] = {
    "/proc/sys/net/ipv4/ip_nonlocal_bind",
    "/proc/sys/net/ipv6/ip_nonlocal_bind",
    "/proc/sys/net/ipv4/ip_unprivileged_port_start",
};

/* What fails here shows as an address that the restart cannot bind. */
static void control(int family, unsigned long request, void *argument)
{
    int any = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (any < 0)
        return;
    ioctl(any, request, argument);
    close(any);
}

static void add_address(const struct sockaddr *address, unsigned number)
{
    if (address->sa_family == AF_INET) {
        struct ifreq alias = {.ifr_addr = *address};
        (void)snprintf(alias.ifr_name, sizeof alias.ifr_name, "lo:%u", number);
        control(AF_INET, SIOCSIFADDR, &alias);
        struct sockaddr_in mask = {.sin_family = AF_INET, .sin_addr = {INADDR_BROADCAST}};
        memcpy(&alias.ifr_netmask, &mask, sizeof mask);
        control(AF_INET, SIOCSIFNETMASK, &alias);
    } else if (address->sa_family == AF_INET6) {
        struct in6_ifreq added = {((const struct sockaddr_in6 *)address)->sin6_addr, IPV6_BITS, LOOPBACK_INDEX};
        control(AF_INET6, SIOCSIFADDR, &added);
    }
}

/* An open file of /proc/sys/net stays that of the namespace in which it was opened. */
static void copy_setting(int outside, const char *path)
{
    char value[VALUE_BYTES];
    ssize_t length = read(outside, value, sizeof value);
    close(outside);
    int inside = length > 0 ? open(path, O_WRONLY | O_CLOEXEC) : -1;
    if (inside < 0)
        return;
    if (write(inside, value, (size_t)length) != length)
        warn("%s cannot be set in the sandbox: %s.", path, strerror(errno));
    close(inside);
}

void enter_sandbox_network(void)
{
    int outside[SETTINGS];
    struct ifaddrs *addresses = NULL;
    if (getifaddrs(&addresses) != 0)
        addresses = NULL;
    for (int i = 0; i < SETTINGS; i++)
        outside[i] = open(settings[i], O_RDONLY | O_CLOEXEC);
    if (unshare(CLONE_NEWNET) != 0)
        fail(EXIT_KERNEL, "the sandbox cannot be set up (a network namespace): %s.", strerror(errno));

    for (int i = 0; i < SETTINGS; i++)
        if (outside[i] >= 0)
            copy_setting(outside[i], settings[i]);
    control(AF_INET, SIOCSIFFLAGS, &(struct ifreq){.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_LOOPBACK | IFF_RUNNING});
    unsigned number = 0;
    for (const struct ifaddrs *one = addresses; one; one = one->ifa_next)
        if (one->ifa_addr)
            add_address(one->ifa_addr, number++);
    freeifaddrs(addresses);
}
