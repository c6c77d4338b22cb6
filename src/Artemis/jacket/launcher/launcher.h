/*
 * jacket-run: starts a program under the jacket, and starts it again for a restart. What its files share.
 * docs/internals/CHECKPOINT-FORMAT.md tells where the launcher stands.
 */
#ifndef CCR_JACKET_LAUNCHER_H
#define CCR_JACKET_LAUNCHER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>

/* What jacket-run ends with when the program was not started; else it ends as the program did (128+n: by signal n). */
enum launcher_exit {
    EXIT_USAGE = 64,   /* the command line is wrong */
    EXIT_REFUSED = 65, /* this program cannot be supported */
    EXIT_MISSING = 66, /* the program is not there or may not be read */
    EXIT_KERNEL = 69,  /* this machine lacks or forbids something that is needed */
    EXIT_SYSTEM = 71,  /* a system call failed */
    EXIT_RECORD = 74,  /* the launch record cannot be read or written */
};

/*
 * The program's process id in its own namespace. Since records hold it, it is that of the process that launched the
 * program first: nobody else has it meanwhile, and whoever is told it outside (a pid file) reaches the program through
 * that one.
 */
#define PROGRAM_PID_OLD 1000

/* What is needed to start the program the same way again: the content of a launch record. */
struct launch {
    char *exe;
    char *cwd;
    char **argv;
    char **environment;
    struct rlimit limits[RLIM_NLIMITS];
    uint32_t limits_count;
    uint32_t pid;
};

/* With doors the program starts only when the door has said so. */
enum network { NETWORK_OF_MACHINE, NETWORK_OWN, NETWORK_DOORS };

struct options {
    int restart;
    int is_group; /* the restart is one of several processes */
    int uses_restorer;   /* and not the program's executable */
    const char *sandbox; /* the root directory of a trial restore */
    enum network network;
    const char *socket;
    const char *member;
    const char *library;
    const char *library_at; /* where the program finds it: mounted there, where that is another place */
    const char *launch_file;
    const char *node; /* the data directory of the group's node, or NULL */
    int has_monotonic;
    int has_boottime;
    int64_t monotonic_ns; /* what the clock shall show when the program begins, no offset; without either of both there
                             is no time namespace, and reading the clock costs what it did */
    int64_t boottime_ns;
    int part_host; /* the last number of its address, where the group spans nodes; else 0 */
    const char *host_name; /* that of the checkpoint, or NULL */
    const char **outbound; /* the outbound doors */
    size_t outbound_count;
    char **command;
};

/* A checkpoint of release 0.7.0 or earlier has no host name. Its jacket needs the network of that release. */
static inline int has_current_jacket(const struct options *options)
{
    return !options->restart || options->host_name;
}

/* main.c: a sentence on standard error, and the end. */
void fail(int status, const char *format, ...) __attribute__((noreturn, format(printf, 2, 3)));
void warn(const char *format, ...) __attribute__((format(printf, 1, 2)));
void *allocate(size_t octets);
char *join(const char *first, const char *second, const char *third);
char *beside_socket(const struct options *options, const char *name); /* in the group's folder */
size_t count_of(char *const *strings);

/* inputs.c. The first comes before the program starts, and the last when the descriptor of the second is readable. */
void watch_inputs(const struct options *options, int only_standard);
int input_events(void);
int input_reads(void);
void record_inputs(const struct options *options);

/* secrets.c. The first returns 0 or an errno, the second a descriptor to poll or -1. */
int hide_secrets(const struct options *options);
int watch_secrets(const struct options *options);
void hide_new_secrets(const struct options *options, int watch);

/* host_names.c. The first needs the mount namespace, and may create a child. The second is like watch_secrets. */
void set_up_host_names(const struct options *options);
int watch_host_files(const struct options *options);
void cover_new_host_files(const struct options *options, int watch);

/* strays.c: closes what was handed on to it by mistake. */
void close_strays(void);

/* command.c: the file that the kernel would execute, and with which arguments. */
void resolve_command(char **command, struct launch *launch);

/* execute.c */
void execute_command(const struct launch *launch, const struct options *options) __attribute__((noreturn));

/* refusals.c: ends in words when the program cannot be supported. */
void refuse_unsupported(const char *exe);
/* elf.c: the part of it that lies in the file's own headers. */
void refuse_by_headers(int file, const char *exe);

/* All that containers forbid by themselves and a restart needs, at once: nobody has to be told thrice. */
#define IN_CONTAINER \
    "If this is a container, start it with 'docker run --security-opt seccomp=unconfined --security-opt " \
    "apparmor=unconfined --security-opt systempaths=unconfined', or with 'podman run --security-opt " \
    "seccomp=unconfined --security-opt unmask=ALL'. In Kubernetes, give it 'securityContext: { runAsUser: 0, " \
    "capabilities: { add: [SYS_ADMIN, SYS_TIME] }, seccompProfile: { type: Unconfined } }'."

/* kernel.c: what the machine must offer, found out by trying. */
void probe_kernel(char *const *environment);
void fix_addresses(void);

/* restrictions.c and filters.c: what a systemd unit or a container may forbid. */
void probe_restrictions(const struct launch *launch, const struct options *options);
void probe_filters(const struct options *options);
void probe_loopback(void);

/* runtime.c: "jacket-run check-runtime CCRCTL" tells whether that ccrctl could run here. */
int check_runtime(const char *ccrctl);

/* async_io.c: needs the capabilities that enter_namespaces leaves. */
void hide_async_io(char *const *environment);

/* environment.c */
char **jacket_environment(char *const *users, const struct options *options);
void check_library(const struct options *options);

/* relocation.c: writes the relocator into the common folder, and adds it to LD_PRELOAD (the variable, or its value). */
char *preload_with_relocator(const struct options *options, const char *preload);
/* Writes the restorer there, and returns its path. */
char *unpack_restorer(const struct options *options);
/* Writes the stub for static programs there. */
void unpack_stub(const struct options *options);
/* Lowers the stack limits in the plans of several processes to the hard limit: their jacket refuses a higher one. */
void cap_stack_limits(const struct options *options);

/* record.c */
void write_record(const char *path, const struct launch *launch);
void read_record(const char *path, struct launch *launch);
void note_limits(struct launch *launch);
void set_limits(const struct launch *launch);

/* namespaces.c */
void enter_namespaces(const struct options *options);
void mount_proc(void);
void keep_thread_ids(void);

/* supervise.c: the outer process; init.c: process 1 of the namespace. */
int supervise(const struct launch *launch, const struct options *options);
void run_init(const struct launch *launch, const struct options *options, int channel, const void *users_mask)
    __attribute__((noreturn));

/* What both say to each other, one packet each. */
enum notice_kind { NOTICE_SIGNAL = 1, NOTICE_ENDED = 2 };

struct notice {
    int32_t kind;
    int32_t signal; /* SIGNAL: which; ENDED: the status to end with */
    int32_t code;   /* SIGNAL: si_code */
    int32_t reserved;
    int64_t value;  /* SIGNAL: of sigqueue */
};

#endif
