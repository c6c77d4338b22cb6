/*
 * The writes of stdio, for the write log and the record of datagrams. A stream does not call the symbol write. It calls
 * _IO_file_write through a table of functions in the C library's data, and that pointer is replaced.
 */
#define _GNU_SOURCE
#include "real.h"
#include "symbols.h"
#include "syscalls.h"
#include "text.h"
#include "udp_peers.h"
#include "writes.h"

typedef ssize_t (*stream_function)(FILE *stream, const void *data, ssize_t bytes);

static stream_function original;

static ssize_t write_stream(FILE *stream, const void *data, ssize_t bytes)
{
    struct logged_write logged;
    udp_sending(stream->_fileno, NULL, 0);
    if (!writes_begin(&logged, stream->_fileno))
        return original(stream, data, bytes);
    int cancel_state = 0;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    ssize_t written = original(stream, data, bytes);
    writes_end(&logged, AT_POSITION, written == bytes ? written : -1);
    pthread_setcancelstate(cancel_state, NULL);
    return written;
}

static bool replace_pointers(const struct dl_phdr_info *libc, const Elf64_Phdr *segment)
{
    bool has_replaced = false;
    stream_function *words = (stream_function *)((libc->dlpi_addr + segment->p_vaddr) & -sizeof *words);
    for (uint64_t i = 0; i < segment->p_filesz / sizeof *words; i++)
        if (words[i] == original) {
            words[i] = write_stream;
            has_replaced = true;
        }
    return has_replaced;
}

/* The loader has made the whole pages of this segment read-only. */
static bool protect_relocated(const struct dl_phdr_info *libc, int protection)
{
    for (const Elf64_Phdr *segment = libc->dlpi_phdr; segment < libc->dlpi_phdr + libc->dlpi_phnum; segment++) {
        uint64_t start = (libc->dlpi_addr + segment->p_vaddr) / PAGE_SIZE_BYTES * PAGE_SIZE_BYTES;
        uint64_t end = (libc->dlpi_addr + segment->p_vaddr + segment->p_memsz) / PAGE_SIZE_BYTES * PAGE_SIZE_BYTES;
        if (segment->p_type == PT_GNU_RELRO)
            return RAW(SYS_mprotect, start, end - start, protection) == 0;
    }
    return true;
}

/* Returns 1 once the pointers are replaced. */
static int replace_in_libc(struct dl_phdr_info *loaded, size_t size, void *unused)
{
    (void)size;
    (void)unused;
    if (!text_ends(loaded->dlpi_name, "/libc.so.6"))
        return 0;
    struct library libc = library_read(loaded);
    original = (stream_function)library_function(&libc, "_IO_file_write");
    if (!original || !protect_relocated(loaded, PROT_READ | PROT_WRITE))
        return 0;
    bool has_replaced = false;
    for (const Elf64_Phdr *segment = loaded->dlpi_phdr; segment < loaded->dlpi_phdr + loaded->dlpi_phnum; segment++)
        if (segment->p_type == PT_LOAD && (segment->p_flags & PF_W))
            has_replaced |= replace_pointers(loaded, segment);
    protect_relocated(loaded, PROT_READ);
    return has_replaced;
}

__attribute__((constructor)) static void hook_streams(void)
{
    if (jacket_is_on() && !dl_iterate_phdr(replace_in_libc, NULL))
        writes_bypassed_everywhere();
}
