/* Exits with 0 if its registers are zero at the start, as after the kernel's exec. UPX relies on that. */
__asm__(".globl _start\n _start:\n"
        ".irp name, rax, rbx, rcx, rdx, rsi, rbp, r8, r9, r10, r11, r12, r13, r14, r15\n or %\\name, %rdi\n .endr\n"
        "setnz %dil\n mov $231, %eax\n syscall");
