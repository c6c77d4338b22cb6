/* In a cut each shared thing is saved once: by the process that claims it first. */
#ifndef CCR_JACKET_CLAIMS_H
#define CCR_JACKET_CLAIMS_H

#include <stdbool.h>
#include "wire.h"

/* Process 1 claims the files of its captures, before any member looks. */
bool claim_file(uint64_t device, uint64_t inode);
bool is_file_claimed(uint64_t device, uint64_t inode);

/* Marks as REGION_ELSEWHERE the shared memory that another process saves. */
bool claim_memory(void);

#endif
