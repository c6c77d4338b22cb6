/*
 * Keeps a Ccr application atomic. A restart takes its log and its memory back, so it must never have told a database
 * or a manager anything that its last checkpoint does not cover. That holds within the group, and through a door.
 *
 * Any other connection ends the group's checkpoints, and invalidates the earlier ones. With a backup that would not be
 * enough, and with a door it would stop all responses. There the connection is denied instead.
 * CcrGuard.cs reads the two marker files.
 */
#ifndef CCR_JACKET_CCR_GUARD_H
#define CCR_JACKET_CCR_GUARD_H

#include <stdbool.h>
#include <sys/socket.h>

/* This process has a Ccr manager or database branches. Ccr looks the function up by this name. */
__attribute__((visibility("default"))) void jacket_note_ccr(void);

void ccr_guard_listening(int fd);
/* After a connect, before anything is sent. */
bool ccr_guard_allows(int fd, const struct sockaddr *address, socklen_t length);

bool ccr_guard_may_be_saved(void);
void ccr_guard_saved(void);
void ccr_guard_restored(void);

#endif
