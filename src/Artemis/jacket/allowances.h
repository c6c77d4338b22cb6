/* CCR_ARTEMIS_ALLOW lets a user permit what a checkpoint cannot cover. The launcher and the jacket both read it. */
#ifndef CCR_JACKET_ALLOWANCES_H
#define CCR_JACKET_ALLOWANCES_H

#include <stdbool.h>
#include <string.h>

/* In any case. strcasestr would read the locale from thread-local storage, which a Go thread does not have. */
static inline bool has_word(const char *text, const char *word)
{
    for (; *text; text++)
        for (size_t i = 0; (text[i] | ' ') == word[i];)
            if (!word[++i])
                return true;
    return false;
}

static inline bool is_allowed(char *const *environment, const char *word)
{
    static const char name[] = "CCR_ARTEMIS_ALLOW=";
    for (; environment && *environment; environment++)
        if (strncmp(*environment, name, sizeof name - 1) == 0)
            return has_word(*environment + sizeof name - 1, word);
    return false;
}

#endif
