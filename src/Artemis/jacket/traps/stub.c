/* The executable that is started instead of a static program (loader.c). The jacket takes over before this runs. */
#include "syscalls.h"

__attribute__((force_align_arg_pointer)) void _start(void)
{
    static const char text[] = "jacket: a static program is not started, because the jacket could not load it.\n";
    RAW(SYS_write, 2, text, sizeof text - 1);
    RAW(SYS_exit_group, 126);
}
