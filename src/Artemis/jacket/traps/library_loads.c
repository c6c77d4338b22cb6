/*
 * Notices each library that is loaded after the start, before its constructors run. A hook of dlopen cannot do that: it
 * must jump, because the loader takes the search path from the return address.
 */
#define _GNU_SOURCE
#include "real.h"
#include <link.h>
#include "direct_binding.h"
#include "generated_code.h"
#include "inline_calls.h"
#include "instruction.h"
#include "change.h"
#include "file_access.h"
#include "outside.h"
#include "syscalls.h"
#include "text.h"

enum { RETURN = 0xc3, JUMP = 0xe9, JUMP_BYTES = 5, NOP = 0x90, LONG_NOP = 0x11f, BREAKPOINT = 0xcc, LONGEST = 15 };

/* The _init function of a library calls this symbol, which is meant for profilers. */
HOOK void library_is_loaded(void) __asm__("__gmon_start__");

void library_is_loaded(void)
{
    inline_calls_check();
}

static __attribute__((force_align_arg_pointer)) void libraries_have_changed(void)
{
    inline_calls_check();
}

static bool has_room_for_jump(const uint8_t *code)
{
    for (const uint8_t *at = code + 1; at < code + JUMP_BYTES;) {
        struct instruction one = instruction_at(at, at + LONGEST);
        if (!one.length || (one.opcode != NOP && one.opcode != LONG_NOP && one.opcode != BREAKPOINT))
            return false;
        at += one.length;
    }
    return *code == RETURN;
}

/*
 * A library that is linked with -nostartfiles has no _init. But the loader calls an empty function for debuggers
 * whenever its list changes. That function becomes a jump. The opcode is written last, so other threads may run it.
 */
static bool hook_debugger_function(void)
{
    const uint8_t *code = (const uint8_t *)_r_debug.r_brk, jump = JUMP;
    if (!code)
        return false;
    code += same_octets(code, "\xf3\x0f\x1e\xfa", 4) ? 4 : 0; /* endbr64 */
    int64_t distance = (int64_t)libraries_have_changed - (int64_t)code - JUMP_BYTES;
    if (distance != (int32_t)distance || !has_room_for_jump(code))
        return false;
    long memory = RAW(SYS_openat, AT_FDCWD, "/proc/self/mem", O_WRONLY | O_CLOEXEC, 0);
    bool is_written = RAW(SYS_pwrite64, memory, &distance, sizeof(int32_t), code + 1) == sizeof(int32_t) &&
                      RAW(SYS_pwrite64, memory, &jump, 1, code) == 1;
    RAW(SYS_close, memory);
    return is_written;
}

static void prepare_for_loads(void)
{
    redirect_libc_symbols();
    struct change change = change_begin();
    bool is_hooked = hook_debugger_function();
    change_end(&change);
    if (!is_hooked) /* then such a library is treated like generated code */
        generated_code_expect(0);
}

static __attribute__((used)) void *before_dlopen(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    void *function = real()->dlopen;
    if (jacket_is_on())
        pthread_once(&once, prepare_for_loads);
    return function;
}

/* Another namespace gets a C library of its own, without hooks. */
static __attribute__((used)) void *before_dlmopen(Lmid_t namespace, const char *path)
{
    before_dlopen();
    if (namespace != LM_ID_BASE && path && jacket_is_on()) {
        outside_code(path);
        file_access_hide_all();
        generated_code_stop_trapping();
    }
    return real()->dlmopen;
}

#define JUMPING_HOOK(name) \
    __asm__(".pushsection .text\n .globl " #name "\n .type " #name ", @function\n" #name ":\n" SAVE_ARGUMENTS \
            "call before_" #name "\n mov %rax, %r11\n" RESTORE_ARGUMENTS "jmp *%r11\n" \
            ".size " #name ", . - " #name "\n .popsection")

JUMPING_HOOK(dlopen);
JUMPING_HOOK(dlmopen);
