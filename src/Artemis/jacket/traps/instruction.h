/* Splits x86-64 code into instructions. The jacket runs before any library could do that. */
#ifndef CCR_JACKET_INSTRUCTION_H
#define CCR_JACKET_INSTRUCTION_H

#include <stdbool.h>
#include <stdint.h>

enum { NO_REGISTER = 16 };

struct instruction {
    unsigned length;   /* 0: it is invalid, or reaches past the end */
    unsigned opcode;   /* the last byte, plus 0x100 times the number of its opcode map */
    unsigned reg, rm;  /* the registers of the ModRM byte. Without that byte, rm is the one in the opcode */
    bool has_modrm;
    int32_t immediate; /* also the distance of a jump */
};

struct instruction instruction_at(const uint8_t *code, const uint8_t *end);

#endif
