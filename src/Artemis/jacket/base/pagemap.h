/* Asks the kernel for pages: by PAGEMAP_SCAN where it is, else from the 64 bits a page of /proc/self/pagemap. */
#ifndef CCR_JACKET_PAGEMAP_H
#define CCR_JACKET_PAGEMAP_H

#include <stdbool.h>
#include <stdint.h>

#define GUARD_INSTALL 102 /* MADV_GUARD_INSTALL of Linux 6.13; the headers may be older */

/* What lies behind a region, and so which of its pages belong to the image. */
enum backing {
    NO_FILE,       /* every page that is there */
    NAMED_FILE,    /* a private mapping: what the program made its own; the rest a restart has from the file */
    NAMELESS_FILE, /* the same, and the file's pages too */
};

/* Appends the runs of pages that belong to the image to SECTION_POPULATED. */
long pagemap_populated(uint64_t start, uint64_t end, enum backing backing);
/*
 * The same, and the pages written since the call before to SECTION_DIRTY, protected again. -EPERM: not watched.
 * Only pages that hold something are protected, which the kernel does only when it is asked for answers too: without
 * answers it marks every page of the range, and marks count as pages later.
 */
long pagemap_changed(uint64_t start, uint64_t end, enum backing backing);
bool pagemap_scan_knows_guards(void);
/* Appends the program's guard pages to SECTION_GUARDS. */
bool pagemap_guards(uint64_t start, uint64_t end);
/* Appends the pages that are not in this process's page table to SECTION_POPULATED. */
bool pagemap_absent(uint64_t start, uint64_t end);
/*
 * Of a range that was protected whole: appends the pages that are not any more to SECTION_DIRTY, and protects them
 * again. False: it cannot be told.
 */
bool pagemap_unprotected(uint64_t start, uint64_t end);

/* Adds to SECTION_POPULATED or SECTION_DIRTY; runs of one region that touch become one. */
bool runs_append(unsigned table_index, uint64_t start, uint64_t end);
/* Empties both tables. */
void runs_clear(void);

bool soft_dirty_works(void);
void soft_dirty_clear(void);

#endif
