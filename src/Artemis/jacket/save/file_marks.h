/* Adds the pages that this process has written through its mappings to the write log. */
#ifndef CCR_JACKET_FILE_MARKS_H
#define CCR_JACKET_FILE_MARKS_H

/* Call it at each checkpoint, after the memory map is read, and before the pages are scanned. */
void file_marks_report(void);

#endif
