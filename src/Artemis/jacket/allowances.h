/* CCR_ARTEMIS_ALLOW lets a user permit what a checkpoint cannot cover. The launcher and the jacket both read it. */
#ifndef CCR_JACKET_ALLOWANCES_H
#define CCR_JACKET_ALLOWANCES_H

#include <stdbool.h>
#include <string.h>

static inline bool is_allowed(char *const *environment, const char *word)
{
    static const char name[] = "CCR_ARTEMIS_ALLOW=";
    for (; environment && *environment; environment++)
        if (strncmp(*environment, name, sizeof name - 1) == 0)
            return strcasestr(*environment + sizeof name - 1, word) != NULL;
    return false;
}

#endif
