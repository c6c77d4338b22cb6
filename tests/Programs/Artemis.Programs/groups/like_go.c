/* Has the section by which a Go executable is recognized, so that the tests need no Go compiler. */
#include <stdio.h>

__attribute__((used, section(".go.buildinfo"))) static const char build_info[] = "none";
__attribute__((used)) static char runtime[1 << 20];

int main(void)
{
    return puts("it ran") < 0;
}
