/* Tells the server where the jacket's own sections name files and kinds of resources. */
#ifndef CCR_JACKET_LAYOUT_H
#define CCR_JACKET_LAYOUT_H

void layout_save(void);

#endif
