/* Starts processes that help the jacket. */
#include "helper.h"

/* clone: the child goes on behind the call, on its own stack, with nothing but registers. */
__attribute__((naked, noinline)) long helper_start(long flags, void *stack, void (*work)(uint64_t), uint64_t argument,
                                                   volatile uint32_t *ended)
{
    (void)flags, (void)stack, (void)work, (void)argument, (void)ended;
    __asm__("mov %rcx, %r9\n mov %r8, %r10\n xor %r8d, %r8d\n mov $56, %eax\n syscall\n test %rax, %rax\n jz 1f\n ret\n"
            "1: xor %ebp, %ebp\n mov %r9, %rdi\n call *%rdx\n xor %edi, %edi\n mov $60, %eax\n syscall\n hlt");
}
