/* The parts of hooks that trapped system calls need too. They use no thread-local storage, and return -errno. */
#ifndef CCR_JACKET_SHARED_WITH_TRAPS_H
#define CCR_JACKET_SHARED_WITH_TRAPS_H

#include <sys/resource.h>
#include <sys/socket.h>

void note_shutdown(int fd, int how);
void note_socket_option(int descriptor, int level, int name, const void *value, socklen_t octets);
void note_command(int descriptor, int command);
long close_between_ours(unsigned first, unsigned last, int flags);
long limit_open_files(const struct rlimit *wanted, struct rlimit *old);
long advise_memory(void *address, size_t octets, int advice);
long advise_process(int pidfd, const struct iovec *ranges, size_t count, int advice, unsigned flags);
long lock_all_memory(int flags);

#endif
