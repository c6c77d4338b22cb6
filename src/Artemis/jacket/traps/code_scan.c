#define _GNU_SOURCE
#include "code_scan.h"
#include <emmintrin.h>
#include <fcntl.h>
#include <sys/mman.h>
#include "call.h"
#include "instruction.h"
#include "writes.h"

enum { RAX, RCX, RDX, RSI = 6, RDI, R10 = 10, R11, CALLER_SAVED = 0x0fc7 };
enum {
    SYSCALL = 0x105,
    JUMPS_MAX = 32,
    LOOK_BACK_BYTES = 96,          /* decoding finds the true boundaries within a few instructions */
    USUAL_ENCODINGS = 0x3b031b01,  /* an unwind table of version 1, with 32-bit offsets from its start */
};

/* The registers that hold constants at one place of the code. */
struct state {
    const uint8_t *at;
    uint32_t known; /* a bit for each register */
    int32_t value[NO_REGISTER + 1];
};

struct walk {
    struct state now, jumps[JUMPS_MAX]; /* forward jumps, each with its target */
    uint32_t loaded;                    /* the registers that a move has written */
    bool falls_through;
};

static bool is_known(const struct state *state, unsigned number)
{
    return number != NO_REGISTER && (state->known >> number & 1);
}

static bool may_write(const struct state *state)
{
    uint32_t number = (uint32_t)state->value[RAX];
    if (!is_known(state, RAX) || number == SYS_connect || number == SYS_execve || number == SYS_execveat)
        return true;
    if (number == SYS_mmap || number == SYS_mprotect) /* it may unpack more code */
        return is_known(state, RDX) && (state->value[RDX] & PROT_EXEC);
    for (const struct rule *rule = file_rules; rule->handler; rule++) {
        if (rule->number != number || rule->condition == IF_FILES_MOVED || number == SYS_inotify_add_watch)
            continue;
        unsigned flags = rule->argument == 1 ? RSI : RDX;
        return rule->condition != IF_ANY_BIT || !is_known(state, flags) || (state->value[flags] & rule->value);
    }
    return false;
}

static bool may_map(const struct state *state)
{
    int32_t number = state->value[RAX], flags = state->value[R10];
    bool may_share_file = !is_known(state, R10) || ((flags & MAP_SHARED) && !(flags & MAP_ANONYMOUS));
    return !is_known(state, RAX) || number == SYS_mremap || (number == SYS_mmap && may_share_file);
}

static bool may_overwrite(const struct state *state)
{
    int32_t number = state->value[RAX];
    if (!is_known(state, RAX) || number == SYS_ftruncate)
        return true;
    return writes_target_argument(number) >= 0 &&
           (number != SYS_ioctl || !is_known(state, RSI) || writes_is_clone((uint32_t)state->value[RSI]));
}

static void load(struct walk *walk, unsigned number, bool is_constant, int32_t value)
{
    walk->now.known = (walk->now.known & ~(1u << number)) | (uint32_t)is_constant << number;
    walk->now.value[number] = value;
    walk->loaded |= 1u << number;
}

/* The registers that an instruction other than a move may change. */
static uint32_t changed_by(const struct instruction *one)
{
    uint32_t reg = 1u << one->reg, rm = 1u << one->rm;
    unsigned extension = one->reg & 7;
    switch (one->opcode) {
    case 0x38 ... 0x3d: case 0x84: case 0x85: case 0xa8: case 0xa9: /* cmp, test */
    case 0x50 ... 0x57: case 0x68: case 0x6a: case 0xc3:            /* push, ret */
    case 0x90: case 0x11e: case 0x11f:                              /* nop */
    case 0x110 ... 0x117: case 0x128: case 0x129: case 0x157: case 0x160 ... 0x170: case 0x17f: case 0x1d6: case 0x1ef:
        return 0; /* those of the last line write vector registers */
    case 0x80 ... 0x83:
        return extension == 7 ? 0 : rm;
    case 0xf6: case 0xf7:
        return extension < 2 ? 0 : extension < 4 ? rm : 1u << RAX | 1u << RDX;
    case 0x58 ... 0x5f: case 0x88: case 0xb0 ... 0xb7: case 0xc0: case 0xc1: case 0xc6: case 0x190 ... 0x19f:
        return rm;
    case 0x63: case 0x140 ... 0x14f: case 0x1b6: case 0x1b7: case 0x1be: case 0x1bf:
        return reg;
    case 0x1b0: case 0x1b1: /* cmpxchg */
        return rm | 1u << RAX;
    case SYSCALL:
        return 1u << RAX | 1u << RCX | 1u << R11;
    case 0xe8:
        return CALLER_SAVED;
    case 0xff:
        return extension == 2 ? CALLER_SAVED : rm;
    default:
        if (one->opcode < 0x38) /* arithmetic */
            return !one->has_modrm ? 1u << RAX : one->opcode & 2 ? reg : rm;
        return one->has_modrm ? reg | rm : rm | 1u << RAX | 1u << RCX | 1u << RDX | 1u << RSI | 1u << RDI;
    }
}

static void remember_jump(struct walk *walk, const uint8_t *target)
{
    for (struct state *jump = walk->jumps; jump < walk->jumps + JUMPS_MAX; jump++)
        if (jump->at < walk->now.at) {
            *jump = walk->now;
            jump->at = target;
            return;
        }
}

/* Where paths meet, a constant is known only if they agree on it. */
static void join_jumps(struct walk *walk)
{
    for (const struct state *jump = walk->jumps; jump < walk->jumps + JUMPS_MAX; jump++) {
        if (jump->at != walk->now.at)
            continue;
        if (!walk->falls_through)
            walk->now = *jump;
        walk->falls_through = true;
        for (unsigned i = 0; i < NO_REGISTER; i++)
            if (!is_known(jump, i) || jump->value[i] != walk->now.value[i])
                walk->now.known &= ~(1u << i);
    }
}

static void step(struct walk *walk, const struct instruction *one)
{
    struct state *now = &walk->now;
    unsigned opcode = one->opcode;
    now->at += one->length;
    if (opcode == 0x89)
        load(walk, one->rm, is_known(now, one->reg), now->value[one->reg]);
    else if (opcode == 0x8b)
        load(walk, one->reg, is_known(now, one->rm), now->value[one->rm]);
    else if (opcode == 0x8d)
        load(walk, one->reg, false, 0);
    else if (opcode == 0xc7 || (opcode & ~7u) == 0xb8 || ((opcode == 0x31 || opcode == 0x33) && one->reg == one->rm))
        load(walk, one->rm, true, one->immediate);
    else if (opcode == 0xe9 || opcode == 0xeb || opcode >> 4 == 0x7 || opcode >> 4 == 0x18)
        remember_jump(walk, now->at + one->immediate);
    else
        now->known &= ~changed_by(one);
    if (opcode != 0x90 && opcode != 0x11f) /* padding */
        walk->falls_through = opcode != 0xe9 && opcode != 0xeb && opcode != 0xc3;
    if (!walk->falls_through)
        now->known &= ~(1u << RAX | 1u << RDI);
    join_jumps(walk);
}

/* Outside a function the bytes may be data. There, a call must follow the loading of its number and first argument. */
static unsigned range_effects(const uint8_t *start, const uint8_t *end, bool is_function)
{
    const uint32_t expected = is_function ? 0 : 1u << RAX | 1u << RDI;
    struct walk walk = {.now.at = start, .falls_through = true};
    unsigned effects = 0;
    while (walk.now.at < end) {
        struct instruction one = instruction_at(walk.now.at, end);
        bool counts = (walk.loaded & expected) == expected && (is_function || walk.now.at + one.length == end);
        if (one.opcode == SYSCALL && one.length == 2 && counts)
            effects |= (may_write(&walk.now) ? MAY_WRITE : 0) | (may_map(&walk.now) ? MAY_MAP : 0) |
                       (may_overwrite(&walk.now) ? MAY_OVERWRITE : 0);
        if (one.length) {
            step(&walk, &one);
        } else {
            walk.now.at++;
            walk.now.known = walk.loaded = 0;
        }
    }
    return effects;
}

/* The start of the function that contains an address, or null. */
static const uint8_t *function_at(const uint8_t *address, const int32_t *table, uint32_t *bytes)
{
    const uint8_t *base = (const uint8_t *)table;
    if (!table || table[0] != USUAL_ENCODINGS || !table[2])
        return 0;
    const struct { int32_t start, description; } *entry = (const void *)(table + 3);
    for (int32_t count = table[2]; count > 1; count -= count / 2)
        if (base + entry[count / 2].start <= address)
            entry += count / 2;
    *bytes = ((const uint32_t *)(base + entry->description))[3];
    return (uint64_t)(address - (base + entry->start)) < *bytes ? base + entry->start : 0;
}

/* The next bytes 0F 05, or the end. Most of those are inside other instructions. */
static const uint8_t *next_candidate(const uint8_t *at, const uint8_t *end)
{
    for (; end - at > (long)sizeof(__m128i); at += sizeof(__m128i)) {
        __m128i first = _mm_cmpeq_epi8(_mm_loadu_si128((const __m128i *)at), _mm_set1_epi8(0x0f));
        __m128i second = _mm_cmpeq_epi8(_mm_loadu_si128((const __m128i *)(at + 1)), _mm_set1_epi8(0x05));
        if (_mm_movemask_epi8(first & second))
            break;
    }
    for (; end - at >= 2; at++)
        if (at[0] == 0x0f && at[1] == 0x05)
            return at;
    return end;
}

static bool is_boundary(const uint8_t *start, const uint8_t *address, const uint8_t *end)
{
    while (start < address)
        start += instruction_at(start, end).length ?: 1;
    return start == address;
}

unsigned code_effects(const uint8_t *code, const uint8_t *end, const int32_t *unwind_table)
{
    unsigned effects = 0;
    for (const uint8_t *at = next_candidate(code, end); at < end; at = next_candidate(at + 1, end)) {
        uint32_t bytes = 0;
        const uint8_t *function = function_at(at, unwind_table, &bytes);
        bool is_function = function >= code && bytes <= end - function;
        const uint8_t *first = is_function ? function : code;
        const uint8_t *near = at - first > LOOK_BACK_BYTES ? at - LOOK_BACK_BYTES : first;
        if (!is_boundary(near, at, end))
            continue;
        effects |= is_function ? range_effects(function, function + bytes, true) : range_effects(near, at + 2, false);
        if (effects == ALL_EFFECTS)
            break;
        if (is_function)
            at = function + bytes - 1;
    }
    return effects;
}
