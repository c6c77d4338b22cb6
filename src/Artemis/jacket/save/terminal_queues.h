/* What waits in a pseudo-terminal, in both directions. No call only looks at it: it is taken out, and put back. */
#ifndef CCR_JACKET_TERMINAL_QUEUES_H
#define CCR_JACKET_TERMINAL_QUEUES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/ioctl.h>

/* The kernel's struct termios2. */
struct terminal_settings {
    uint32_t input, output, control, local;
    uint8_t discipline;
    uint8_t keys[19];
    uint32_t input_speed, output_speed;
};

enum flow { FLOW_RUNS, FLOW_STOPPED_BY_KEY, FLOW_STOPPED_BY_CALL };

/* Far more than the kernel lets wait. */
#define TERMINAL_QUEUE_BYTES (1u << 20)
#define TERMINAL_LINES_MOST 4096

/* In SECTION_CHANNELS. There follow: a u16 for the length of each whole line, the input, the output. */
struct saved_terminal {
    struct terminal_settings settings;
    struct winsize size;
    uint32_t number;  /* in /dev/pts */
    uint32_t rights;  /* of that name */
    uint32_t session; /* whose controlling terminal it is, or 0 */
    uint32_t foreground;
    int32_t has_packets, is_exclusive;
    uint32_t flow;
    uint32_t lines, input_length, output_length;
    uint32_t padding;
};

/* Both ends, which do not block. */
struct terminal_ends {
    long master, tty;
};

static inline uint64_t terminal_octets(const struct saved_terminal *saved)
{
    return sizeof *saved + saved->lines * sizeof(uint16_t) + saved->input_length + saved->output_length;
}

/* Whether the terminal hands out its input line by line. */
bool terminal_has_lines(const struct terminal_settings *settings);
/* Empties it; what it held is written behind the record. Not in packet mode. */
void terminal_drain(struct terminal_ends ends, struct saved_terminal *saved);
/* Fills an empty one, and leaves it with its settings. False: it did not take everything. */
bool terminal_fill(struct terminal_ends ends, const struct saved_terminal *saved);

#endif
