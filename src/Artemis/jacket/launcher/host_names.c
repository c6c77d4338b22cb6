/*
 * The group's host name, and the names of its outbound doors. The group gets its own /etc/hosts if it has its own
 * network, which has no DNS, or has moved to a machine of another name.
 */
#define _GNU_SOURCE
#include "launcher.h"
#include "../door_routes.h"
#include "../wire.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define SPACES " \t\r\n"

/* The first is the group's own. */
static struct named_host {
    const char *name;
    struct in_addr address;
} *hosts;
static size_t host_count;

static const struct named_host *host_named(const char *name)
{
    for (size_t i = 0; i < host_count; i++)
        if (!strcasecmp(hosts[i].name, name))
            return &hosts[i];
    return NULL;
}

static bool is_taken(struct in_addr address)
{
    for (size_t i = 0; i < host_count; i++)
        if (hosts[i].address.s_addr == address.s_addr)
            return true;
    return false;
}

/* A program remembers addresses across a restart, which may have other doors. So the address follows from the name. */
static struct in_addr address_for(const char *name)
{
    const struct named_host *known = host_named(name);
    if (known)
        return known->address;
    uint32_t hash = 0;
    for (const char *at = name; *at; at++)
        hash = hash * 131 + (uint32_t)tolower((unsigned char)*at);
    struct in_addr address;
    do
        address.s_addr = htonl(NAMED_HOSTS | (1 + hash++ % 65521));
    while (is_taken(address));
    hosts[host_count++] = (struct named_host){name, address};
    return address;
}

/* door: INNER-PORT,PORT,HOST */
static void add_route(const struct options *options, const char *door)
{
    char *host = join(door, "", ""), name[96];
    const char *inner = strsep(&host, ","), *port = strsep(&host, ",");
    if (!host)
        fail(EXIT_USAGE, "--outbound takes INNER-PORT,PORT,HOST, not '%s'.", door);
    struct in6_addr address = {.s6_addr = {[10] = 0xff, 0xff}};
    if (inet_pton(AF_INET, host, &address.s6_addr32[3]) != 1 && inet_pton(AF_INET6, host, &address) != 1) {
        if (!strcasecmp(host, "localhost"))
            return;
        address.s6_addr32[3] = address_for(host).s_addr;
    }
    int length = snprintf(name, sizeof name, DOOR_ROUTE "%.5s", port);
    for (size_t i = 0; i < sizeof address.s6_addr; i++)
        length += snprintf(name + length, sizeof name - (size_t)length, "-%u", address.s6_addr[i]);
    if (symlink(inner, beside_socket(options, join(COMMON_FOLDER, name, ""))) != 0 && errno != EEXIST)
        fail(EXIT_SYSTEM, "the group's common directory cannot be written to: %s.", strerror(errno));
}

/* Without the names that the group has other addresses for. */
static void copy_hosts_line(char *line, FILE *to)
{
    line[strcspn(line, "#")] = 0;
    const char *address = strtok(line, SPACES);
    bool has_name = false;
    for (const char *name; (name = strtok(NULL, SPACES));)
        if (!host_named(name) || !strcasecmp(name, "localhost")) {
            (void)fprintf(to, "%s %s", has_name ? "" : address, name);
            has_name = true;
        }
    (void)fputs(has_name ? "\n" : "", to);
}

/* A service such as systemd-resolved would answer with the machine's view. */
static void copy_sources_line(char *line, FILE *to)
{
    const char *start = "hosts:";
    bool is_of_hosts = !strncmp(line, start, strlen(start));
    (void)fprintf(to, "%s%s", is_of_hosts ? "hosts: files " : "", line + (is_of_hosts ? strlen(start) : 0));
}

static void add_hosts(FILE *to)
{
    for (size_t i = 0; i < host_count; i++)
        (void)fprintf(to, "%s %s\n", inet_ntoa(hosts[i].address), hosts[i].name);
}

static bool is_same_file(const char *one, const char *other)
{
    struct stat first, second;
    return stat(one, &first) == 0 && stat(other, &second) == 0 && first.st_dev == second.st_dev &&
           first.st_ino == second.st_ino;
}

/* Mounts an edited copy over a file of /etc, unless the machine has none, or the copy is there already. */
static void cover(const struct options *options, const char *name, void (*copy_line)(char *, FILE *),
                  void (*finish)(FILE *))
{
    char *path = join("/etc/", name, ""), *relative = join(COMMON_FOLDER, name, ""), *line = NULL;
    char *copy = beside_socket(options, relative);
    FILE *from = is_same_file(path, copy) ? NULL : fopen(path, "re"), *to = from ? fopen(copy, "we") : NULL;
    for (size_t room = 0; to && getline(&line, &room, from) > 0;)
        copy_line(line, to);
    if (to && finish)
        finish(to);
    if (from && (!to || fclose(to) != 0 || chmod(copy, 0644) != 0 || mount(copy, path, NULL, MS_BIND, NULL) != 0))
        warn("the group gets no %s of its own (%s), so its host names may not resolve.", path, strerror(errno));
    if (from)
        (void)fclose(from);
    free(line);
    free(copy);
    free(relative);
    free(path);
}

static void cover_files(const struct options *options)
{
    cover(options, "hosts", copy_hosts_line, add_hosts);
    cover(options, "nsswitch.conf", copy_sources_line, NULL);
}

/* A seccomp filter may kill for the call, so a child makes it. */
static void set_host_name(const char *name)
{
    long child = syscall(SYS_clone, 0L, 0L, 0L, 0L, 0L); /* without SIGCHLD, which is the program's */
    if (child == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        _exit(sethostname(name, strlen(name)) != 0);
    }
    if (child > 0)
        TEMP_FAILURE_RETRY(waitpid((pid_t)child, NULL, __WALL));
}

void set_up_host_names(const struct options *options)
{
    static char name[HOST_NAME_MAX + 1];
    bool is_apart = unshare(CLONE_NEWUTS) == 0;
    gethostname(name, sizeof name);
    bool has_moved = options->host_name && strcmp(options->host_name, name) != 0;
    if (has_moved && is_apart)
        set_host_name(options->host_name);
    gethostname(name, sizeof name);
    if (has_moved && strcmp(options->host_name, name) != 0)
        warn("the program's host name was %s, and is %s now. To keep it in a systemd unit, turn off ProtectHostname, "
             "and add sethostname to SystemCallFilter.", options->host_name, name);
    if (options->sandbox || !has_current_jacket(options) || (!has_moved && !options->network))
        return;
    hosts = allocate((1 + options->outbound_count) * sizeof *hosts);
    hosts[host_count++] = (struct named_host){has_moved ? options->host_name : name, {htonl(INADDR_LOOPBACK)}};
    for (size_t i = 0; i < options->outbound_count; i++)
        add_route(options, options->outbound[i]);
    cover_files(options);
}

/* The kernel drops a mount whose file is replaced from outside. */
int watch_host_files(const struct options *options)
{
    if (!hosts)
        return -1;
    int watch = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    inotify_add_watch(watch, "/etc", IN_CLOSE_WRITE | IN_MOVED_TO);
    cover_files(options);
    return watch;
}

void cover_new_host_files(const struct options *options, int watch)
{
    char events[4096];
    while (read(watch, events, sizeof events) > 0)
        continue;
    cover_files(options);
}
