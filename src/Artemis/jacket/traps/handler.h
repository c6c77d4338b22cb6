/* Handles SIGSYS from the seccomp filter and from generated code, and passes each call to its rule. */
#ifndef CCR_JACKET_HANDLER_H
#define CCR_JACKET_HANDLER_H

#include <signal.h>
#include "call.h"

/* It ends with null. */
extern const struct rule *const rule_lists[];

/* Whether a rule applies now, whatever the arguments are. */
bool rule_always_applies(const struct rule *rule);
/* Makes a call through the handler of its number, without a test of the rule's condition. */
long handle_call(struct call *call);
void handle_trap(int signal, siginfo_t *info, void *context);

#endif
