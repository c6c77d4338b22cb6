#include "loader_command.h"
#include "text.h"

static bool only_prints(const char *option)
{
    return text_starts(option, "--list") || text_equal(option, "--verify") || text_equal(option, "--version") ||
           text_equal(option, "--help");
}

const char *loader_program(char *const *arguments, char *const *environment)
{
    for (; environment && *environment; environment++)
        if (text_starts(*environment, "LD_TRACE_LOADED_OBJECTS="))
            return 0;
    if (!arguments || !*arguments++)
        return 0;
    for (; *arguments && text_starts(*arguments, "--"); arguments++) {
        if (text_equal(*arguments, "--"))
            return arguments[1];
        if (only_prints(*arguments))
            return 0;
        if (!text_equal(*arguments, "--inhibit-cache") && arguments[1]) /* all other options have a value */
            arguments++;
    }
    return *arguments;
}
