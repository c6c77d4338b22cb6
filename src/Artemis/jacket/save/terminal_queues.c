#define _GNU_SOURCE
#include "terminal_queues.h"
#include <poll.h>
#include <termios.h>
#include "arena.h"
#include "descriptors.h"
#include "syscalls.h"
#include "text.h"

#define LINE_ROOM 4095    /* what the kernel has taken in; more waits before that, in pieces */
#define SMALL_PIECE 256   /* two fill one of the kernel's smallest buffers */
#define LARGE_PIECE 1792  /* and two of these one of its largest */
#define LOOK_NS 20000
#define PATIENCE_NS 5000000000ull

/* The keys while input is typed again. */
enum { KEY_QUOTE = 0x16, KEY_END = 0x04, KEY_STOP = 0x13, KEY_START = 0x11 };

_Static_assert(sizeof(struct terminal_settings) == TERMINAL_BYTES, "the kernel's structure has another length");

bool terminal_has_lines(const struct terminal_settings *settings)
{
    return (settings->local & (ICANON | EXTPROC)) == ICANON;
}

static void set(struct terminal_ends ends, const struct terminal_settings *settings)
{
    RAW(SYS_ioctl, ends.tty, TERMINAL_SET, settings);
}

/* Nothing is echoed, changed or taken for a key. */
static struct terminal_settings plain(const struct saved_terminal *saved)
{
    struct terminal_settings settings = saved->settings;
    settings.input = settings.output = settings.local = 0;
    zero_octets(settings.keys, sizeof settings.keys);
    settings.keys[VMIN] = 1;
    settings.keys[VSTOP] = KEY_STOP;
    settings.keys[VSTART] = KEY_START;
    return settings;
}

static long can_write(long fd)
{
    struct pollfd ready = {.fd = (int)fd, .events = POLLOUT};
    return RAW(SYS_poll, &ready, 1, 0) == 1 && (ready.revents & POLLOUT);
}

static long waiting_in(long fd)
{
    int octets = 0;
    RAW(SYS_ioctl, fd, FIONREAD, &octets);
    return octets;
}

/* What is written to one end is taken in later, by a thread of the kernel. */
static bool await(long (*look)(long), long fd, long wanted)
{
    uint64_t until = clock_ns(1) + PATIENCE_NS;
    while (look(fd) != wanted) {
        if (clock_ns(1) > until)
            return false;
        RAW(SYS_nanosleep, &(struct kernel_timespec){.nanoseconds = LOOK_NS}, 0);
    }
    return true;
}

/* A read that finds nothing has waited for that thread. */
static uint32_t read_all(long fd, uint8_t *to)
{
    uint32_t length = 0;
    for (long got; (got = RAW(SYS_read, fd, to + length, TERMINAL_QUEUE_BYTES - length)) > 0;)
        length += (uint32_t)got;
    return length;
}

/* Leaves it running. Without IXON a stop by key is over, and one by tcflow is not. */
static enum flow find_flow(struct terminal_ends ends, const struct saved_terminal *saved)
{
    if (can_write(ends.tty))
        return FLOW_RUNS;
    struct terminal_settings settings = plain(saved);
    set(ends, &settings);
    if (can_write(ends.tty))
        return FLOW_STOPPED_BY_KEY;
    RAW(SYS_ioctl, ends.tty, TCXONC, TCOON);
    return FLOW_STOPPED_BY_CALL;
}

void terminal_drain(struct terminal_ends ends, struct saved_terminal *saved)
{
    uint16_t *lines = (uint16_t *)(saved + 1);
    uint8_t *input = table(SCRATCH_SCAN)->data;
    while (terminal_has_lines(&saved->settings) && saved->lines < TERMINAL_LINES_MOST) {
        long got = RAW(SYS_read, ends.tty, input + saved->input_length, LINE_ROOM + 1);
        if (got < 0)
            break;
        lines[saved->lines++] = (uint16_t)got;
        saved->input_length += (uint32_t)got;
    }
    struct terminal_settings without_lines = saved->settings;
    without_lines.local &= ~(uint32_t)ICANON; /* then a line that is not ended can be read */
    set(ends, &without_lines);
    saved->input_length += read_all(ends.tty, input + saved->input_length);
    copy_octets(lines + saved->lines, input, saved->input_length);
    saved->output_length = read_all(ends.master, (uint8_t *)(lines + saved->lines) + saved->input_length);
    saved->flow = find_flow(ends, saved);
}

static uint32_t write_pieces(long fd, const uint8_t *octets, uint32_t done, uint32_t length, uint32_t piece)
{
    for (long put; done < length; done += (uint32_t)put)
        if ((put = RAW(SYS_write, fd, octets + done, length - done < piece ? length - done : piece)) <= 0)
            break;
    return done;
}

static bool write_from(long from, long to, const uint8_t *octets, uint32_t length, uint32_t piece)
{
    uint32_t first = length < LINE_ROOM ? length : LINE_ROOM;
    if (write_pieces(from, octets, 0, first, SMALL_PIECE) != first || !await(waiting_in, to, first))
        return false;
    return write_pieces(from, octets, write_pieces(from, octets, first, length, piece), length, SMALL_PIECE) == length;
}

/*
 * How much fits depends on the pieces in which it came. The kernel keeps small buffers that it had once, and hands them
 * out beyond its limit: so after a try with small pieces, large ones and then small ones hold twice the limit.
 */
static bool write_again(long from, long to, const uint8_t *octets, uint32_t length)
{
    if (write_from(from, to, octets, length, SMALL_PIECE))
        return true;
    read_all(to, table(SCRATCH_SCAN)->data);
    return write_from(from, to, octets, length, LARGE_PIECE);
}

static bool press(struct terminal_ends ends, uint8_t key)
{
    return RAW(SYS_write, ends.master, &key, 1) == 1 && await(can_write, ends.tty, key == KEY_START);
}

static uint8_t *quoted(uint8_t *to, const uint8_t *octets, uint32_t length)
{
    for (uint32_t i = 0; i < length; i++) {
        if (octets[i] < ' ')
            *to++ = KEY_QUOTE;
        *to++ = octets[i];
    }
    return to;
}

/* The keys that type the lines from the first on, and the rest; their end. */
static uint8_t *keys_for(const struct saved_terminal *saved, uint32_t first, uint8_t *to)
{
    const uint16_t *lines = (const uint16_t *)(saved + 1);
    const uint8_t *at = (const uint8_t *)(lines + saved->lines), *end = at + saved->input_length;
    for (uint32_t i = 0; i < saved->lines; at += lines[i++]) {
        bool is_ended = lines[i] && at[lines[i] - 1] == '\n';
        if (i < first)
            continue;
        to = quoted(to, at, lines[i] - is_ended);
        *to++ = is_ended ? '\n' : KEY_END;
    }
    return quoted(to, at, (uint32_t)(end - at));
}

/*
 * What waited when the terminal went over to lines is one line without an end, and is made so again. Nothing tells
 * that a line without an end was taken in, but the key that stops the output shows behind it.
 */
static bool type_again(struct terminal_ends ends, const struct saved_terminal *saved)
{
    const uint16_t *lines = (const uint16_t *)(saved + 1);
    uint32_t first = saved->lines && lines[0];
    if (first && !write_again(ends.master, ends.tty, (const uint8_t *)(lines + saved->lines), lines[0]))
        return false;
    struct terminal_settings settings = plain(saved);
    settings.input = IXON;
    settings.local = ICANON | IEXTEN;
    settings.keys[VLNEXT] = KEY_QUOTE;
    settings.keys[VEOF] = KEY_END;
    set(ends, &settings);
    uint8_t *keys = table(SCRATCH_SCAN)->data;
    uint32_t length = (uint32_t)(keys_for(saved, first, keys) - keys);
    return !length || (write_pieces(ends.master, keys, 0, length, SMALL_PIECE) == length && press(ends, KEY_STOP) &&
                       press(ends, KEY_START));
}

static bool fill_input(struct terminal_ends ends, const struct saved_terminal *saved)
{
    return terminal_has_lines(&saved->settings)
               ? type_again(ends, saved)
               : write_again(ends.master, ends.tty, (const uint8_t *)(saved + 1), saved->input_length);
}

static bool stop_by_key(struct terminal_ends ends, const struct saved_terminal *saved)
{
    struct terminal_settings settings = plain(saved);
    settings.input = IXON;
    settings.local = terminal_has_lines(&saved->settings) ? ICANON : 0;
    set(ends, &settings);
    if (can_write(ends.tty))
        return press(ends, KEY_STOP);
    set(ends, &saved->settings); /* a full output hides when the key is taken in: so it is the program's own */
    return RAW(SYS_write, ends.master, &saved->settings.keys[VSTOP], 1) == 1;
}

bool terminal_fill(struct terminal_ends ends, const struct saved_terminal *saved)
{
    const uint8_t *output = (const uint8_t *)saved + terminal_octets(saved) - saved->output_length;
    struct terminal_settings settings = plain(saved);
    set(ends, &settings);
    bool is_whole = fill_input(ends, saved);
    is_whole &= write_again(ends.tty, ends.master, output, saved->output_length);
    if (saved->flow == FLOW_STOPPED_BY_KEY)
        is_whole &= stop_by_key(ends, saved);
    if (saved->flow == FLOW_STOPPED_BY_CALL)
        RAW(SYS_ioctl, ends.tty, TCXONC, TCOOFF);
    set(ends, &saved->settings);
    return is_whole;
}
