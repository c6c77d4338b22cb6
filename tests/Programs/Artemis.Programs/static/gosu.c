/* gosu USER-ID PROGRAM...: like the tool of that name, it is static, and is recognized as a Go executable. */
#include "../program.h"

__attribute__((used, section(".go.buildinfo"))) static const char build_info[] = "none";

int main(int count, char **arguments)
{
    MUST(count > 2 && setuid((uid_t)strtoul(arguments[1], NULL, 10)) == 0);
    MUST(execvp(arguments[2], arguments + 2) == 0);
}
