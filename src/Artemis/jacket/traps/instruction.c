#include "instruction.h"

enum { LENGTH_MAX = 15, REX_B = 1, REX_R = 4, REX_W = 8 };

/*
 * What follows each opcode of maps 0 and 1:
 *   .  nothing         b  one byte           z  two or four bytes       v  two, four or eight bytes
 *   m  ModRM           B  ModRM, then b      Z  ModRM, then z           t  ModRM, then b or z if it is TEST
 *   w  two bytes       e  three bytes        d  four bytes              a  an address
 *   p  it is a prefix  x  it is invalid, or selects a map
 */
static const char forms[] =
    "mmmmbzxxmmmmbzxx" "mmmmbzxxmmmmbzxx" "mmmmbzpxmmmmbzpx" "mmmmbzpxmmmmbzpx"
    "pppppppppppppppp" "................" "xxxmppppzZbB...." "bbbbbbbbbbbbbbbb"
    "BZxBmmmmmmmmmmmm" "..........x....." "aaaa....bz......" "bbbbbbbbvvvvvvvv"
    "BBw.xxBZe.w..bx." "mmmmxxx.mmmmmmmm" "bbbbbbbbddxb...." "p.pp..tt......mm"

    "mmmmx.....x.xm.B" "mmmmmmmmmmmmmmmm" "mmmmxxxxmmmmmmmm" "......x.xxxxxxxx"
    "mmmmmmmmmmmmmmmm" "mmmmmmmmmmmmmmmm" "mmmmmmmmmmmmmmmm" "BBBBmmm.mmmmmmmm"
    "dddddddddddddddd" "mmmmmmmmmmmmmmmm" "...mBmmm...mBmmm" "mmmmmmmmmmBmmmmm"
    "mmBmBBBm........" "mmmmmmmmmmmmmmmm" "mmmmmmmmmmmmmmmm" "mmmmmmmmmmmmmmmm";

struct reader {
    const uint8_t *at, *end;
    unsigned rex;
    bool has_short_operand, has_short_address;
};

static unsigned take(struct reader *reader)
{
    return reader->at++ < reader->end ? reader->at[-1] : 0;
}

/* After the first byte of a VEX or EVEX prefix. */
static unsigned read_vector_opcode(struct reader *reader, unsigned first)
{
    unsigned second = take(reader), map = first == 0xc5 ? 1 : second & 7;
    reader->rex = ~second >> 5 & (first == 0xc5 ? REX_R : REX_R | REX_B);
    reader->at += first == 0xc5 ? 0 : first == 0xc4 ? 1 : 2;
    return map << 8 | take(reader);
}

static unsigned read_opcode(struct reader *reader)
{
    unsigned byte = take(reader);
    for (; forms[byte] == 'p'; byte = take(reader)) {
        reader->rex = byte >> 4 == 4 ? byte : 0;
        reader->has_short_operand |= byte == 0x66;
        reader->has_short_address |= byte == 0x67;
    }
    if (byte == 0xc4 || byte == 0xc5 || byte == 0x62)
        return read_vector_opcode(reader, byte);
    if (byte != 0x0f)
        return byte;
    byte = take(reader);
    return byte == 0x38 ? 0x200 | take(reader) : byte == 0x3a ? 0x300 | take(reader) : 0x100 | byte;
}

static void read_modrm(struct reader *reader, struct instruction *instruction)
{
    unsigned byte = take(reader), mode = byte >> 6, base = byte & 7;
    instruction->reg = (byte >> 3 & 7) | (reader->rex & REX_R) << 1;
    instruction->rm = mode == 3 ? base | (reader->rex & REX_B) << 3 : NO_REGISTER;
    if (mode != 3 && base == 4)
        base = take(reader) & 7;
    reader->at += mode == 1 ? 1 : mode == 2 || (mode == 0 && base == 5) ? 4 : 0;
}

static unsigned immediate_bytes(const struct reader *reader, const struct instruction *instruction, int form)
{
    unsigned word = reader->has_short_operand && !(reader->rex & REX_W) ? 2 : 4;
    switch (form) {
    case 'b': case 'B':
        return 1;
    case 'w':
        return 2;
    case 'e':
        return 3;
    case 'd':
        return 4;
    case 'z': case 'Z':
        return word;
    case 'v':
        return reader->rex & REX_W ? 8 : word;
    case 'a':
        return reader->has_short_address ? 4 : 8;
    case 't':
        return (instruction->reg & 7) > 1 ? 0 : instruction->opcode & 1 ? word : 1;
    default:
        return 0;
    }
}

struct instruction instruction_at(const uint8_t *code, const uint8_t *end)
{
    struct reader reader = {.at = code, .end = end - code > LENGTH_MAX ? code + LENGTH_MAX : end};
    unsigned opcode = read_opcode(&reader);
    int form = opcode < 0x200 ? forms[opcode] : opcode >> 8 == 3 ? 'B' : 'm';
    struct instruction instruction = {
        .opcode = opcode, .reg = NO_REGISTER, .rm = (opcode & 7) | (reader.rex & REX_B) << 3,
        .has_modrm = form == 'm' || form == 'B' || form == 'Z' || form == 't'};
    if (instruction.has_modrm)
        read_modrm(&reader, &instruction);
    unsigned bytes = immediate_bytes(&reader, &instruction, form);
    uint64_t value = 0;
    for (unsigned i = 0; i < bytes; i++)
        value |= (uint64_t)take(&reader) << 8 * i;
    instruction.immediate = bytes == 1 ? (int8_t)value : (int32_t)value;
    instruction.length = form == 'x' || reader.at > reader.end ? 0 : (unsigned)(reader.at - code);
    return instruction;
}
