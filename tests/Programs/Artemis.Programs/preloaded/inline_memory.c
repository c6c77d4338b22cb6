/* Sets the attributes of memory with a system call that no hook sees. */
long call_inline(long number, long a, long b, long c, long d)
{
    register long fourth __asm__("r10") = d;
    register long descriptor __asm__("r8") = -1;
    register long offset __asm__("r9") = 0;
    __asm__ volatile("syscall"
                     : "+a"(number)
                     : "D"(a), "S"(b), "d"(c), "r"(fourth), "r"(descriptor), "r"(offset)
                     : "rcx", "r11", "memory");
    return number;
}
