/*
 * The attributes of the program's mappings, from the "VmFlags:" lines of /proc/self/smaps. Each checkpoint reads them,
 * because the C library and inline system calls set them past the hooks.
 */
#define _GNU_SOURCE
#include "advice.h"
#include "arena.h"
#include "notes.h"
#include "pagemap.h"
#include "text.h"

static const struct {
    const char *word;
    uint32_t kind;
} words[] = {
    {" gd", REGION_GROWS}, {" wf", REGION_WIPED_IN_CHILD}, {" dc", REGION_NOT_IN_CHILD}, {" dd", REGION_NOT_DUMPED},
    {" lo", REGION_LOCKED}, {" mg", REGION_MERGED}, {" hg", REGION_HUGE}, {" nh", REGION_NEVER_HUGE},
    {" dp", REGION_DROPPABLE}, {" lf", REGION_LOCKED_ON_FAULT}, {" sr", REGION_SEQUENTIAL}, {" rr", REGION_RANDOM},
    {" sl", REGION_SEALED}, {" gu", REGION_MAY_HAVE_GUARDS},
};

static uint32_t kind_of(const char *line)
{
    uint32_t kind = 0;
    for (; *line && *line != '\n'; line++)
        for (unsigned i = 0; *line == ' ' && i < sizeof words / sizeof *words; i++)
            if (line[1] == words[i].word[1] && line[2] == words[i].word[2])
                kind |= words[i].kind;
    return kind;
}

static const char *next_line(const char *at)
{
    while (*at && *at != '\n')
        at++;
    return *at ? at + 1 : at;
}

static bool is_address(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
}

/* Older kernels have guard pages, but no flag for them. */
static bool may_have_guards(const struct region *region)
{
    return (region->kind & REGION_MAY_HAVE_GUARDS) ||
           (hooks_saw_guards() && !(region->kind & (REGION_VDSO | REGION_VVAR)));
}

bool guards_save(void)
{
    table_clear(SECTION_GUARDS);
    if (!ARENA->scan_knows_guards)
        return !hooks_saw_guards() || !ARENA->guards_are_hidden ||
               fail(FAILURE_UNSUPPORTED, "The program has guard pages (MADV_GUARD_INSTALL), and this kernel does not "
                    "say where: use Linux 6.15 or later.");
    const struct region *regions = TABLE_AT(SECTION_REGIONS, struct region);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_REGIONS, struct region); i++)
        if (may_have_guards(&regions[i]) && !pagemap_guards(regions[i].start, regions[i].end))
            return false;
    return true;
}

bool advice_save(void)
{
    long length = read_whole("/proc/self/smaps");
    if (length < 0)
        return fail_number(FAILURE_SYSTEM, "/proc/self/smaps cannot be read: error ", -length, ".");
    struct region *region = TABLE_AT(SECTION_REGIONS, struct region);
    const struct region *last = region + TABLE_COUNT_OF(SECTION_REGIONS, struct region);
    uint64_t start = 0, end = 0;
    for (const char *at = (const char *)table(SCRATCH_TEXT)->data; *at; at = next_line(at)) {
        if (is_address(*at)) {
            const char *number = at;
            start = read_number(&number, 16);
            number++;
            end = read_number(&number, 16);
        }
        if (*at != 'V' || !text_starts(at, "VmFlags:"))
            continue;
        for (; region < last && region->start < end; region++)
            if (region->start >= start && !(region->kind & (REGION_VDSO | REGION_VVAR)))
                region->kind |= kind_of(at + 8);
    }
    return true;
}
