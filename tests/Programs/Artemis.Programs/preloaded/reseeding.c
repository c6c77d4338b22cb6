/* Draws bytes from the vDSO's getrandom with a new state each time, so that most time passes in its system call. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>

#define OF_ZERO_KEY 0x903df1a0ade0b876ULL /* the first bytes of ChaCha20 with a key of zeros */

volatile long draws, predictable;

void draw_forever(void)
{
    struct {
        uint32_t bytes, protection, flags, reserved[13];
    } needs = {0};
    long (*draw)(void *, size_t, unsigned, void *, size_t) =
        dlsym(dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD), "__vdso_getrandom");
    draw(NULL, 0, 0, &needs, ~0UL);
    volatile uint64_t *state = mmap(NULL, needs.bytes, (int)needs.protection, (int)needs.flags, -1, 0);
    for (;; draws++) {
        uint64_t value = 0;
        for (unsigned i = 0; i < needs.bytes / sizeof *state; i++)
            state[i] = 0;
        draw(&value, sizeof value, 0, (void *)state, needs.bytes);
        if (value == OF_ZERO_KEY || !value)
            predictable++;
    }
}
