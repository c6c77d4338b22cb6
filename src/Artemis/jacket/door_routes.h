/*
 * How a program reaches an outbound door by the real host and port. The launcher gives each host name an address, and
 * writes a route for each door. The jacket's connect follows the routes.
 */
#ifndef CCR_JACKET_DOOR_ROUTES_H
#define CCR_JACKET_DOOR_ROUTES_H

/*
 * A route is a symbolic link in COMMON_FOLDER, whose target is the door's port on 127.0.0.1. Its name is this prefix,
 * the port, and a dash before each of the 16 octets of the address, all in decimal. IPv4 is mapped to IPv6.
 */
#define DOOR_ROUTE "route-"

/* Host names get addresses in 127.254.0.0/16. */
#define NAMED_HOSTS 0x7ffe0000U
#define NAMED_HOSTS_MASK 0xffff0000U

#endif
