#define _GNU_SOURCE
#include "layout.h"
#include <stddef.h>
#include "arena.h"
#include "descriptors.h"
#include "process.h"
#include "text.h"

#define OF_DESCRIPTOR(field) offsetof(struct descriptor, field)

_Static_assert(DESCRIPTOR_FILE == 1 && DESCRIPTOR_PIPE == 3 && DESCRIPTOR_LISTENER == 10 && DESCRIPTOR_SOCKET == 11 &&
                   DESCRIPTOR_PAIR == 12,
               "the server knows these types by their numbers");

/*
 * SECTION_SOURCES of a slab's head, in the order of LayoutField in Storage/Wire/ProcessResources.cs. Fields are only
 * added at the end. A jacket that writes it can be started by the restorer, and obeys PLAN_TRIAL.
 */
static const uint16_t layout[] = {
    1, /* the version */
    offsetof(struct process_state, cwd),
    offsetof(struct process_state, limits),
    sizeof(struct watch),
    offsetof(struct watch, path),
    sizeof(struct descriptor),
    OF_DESCRIPTOR(device),
    OF_DESCRIPTOR(inode),
    OF_DESCRIPTOR(fd),
    OF_DESCRIPTOR(size),
    OF_DESCRIPTOR(mtime_ns),
    OF_DESCRIPTOR(type),
    OF_DESCRIPTOR(flags),
    OF_DESCRIPTOR(path),
    OF_DESCRIPTOR(capture),
    OF_DESCRIPTOR(mode),
    OF_DESCRIPTOR(domain),
    OF_DESCRIPTOR(socket_type),
    OF_DESCRIPTOR(protocol),
    OF_DESCRIPTOR(reuse_port),
    OF_DESCRIPTOR(address),
    OF_DESCRIPTOR(address_length),
    OF_DESCRIPTOR(peer_length),
    OF_DESCRIPTOR(folder),
    OF_DESCRIPTOR(channel_length),
    1, /* the version of the regions' attributes: they are complete, and droppable memory has no pages */
    OF_DESCRIPTOR(input),
    OF_DESCRIPTOR(values[1]),
    OF_DESCRIPTOR(input_state),
    offsetof(struct process_state, host_name),
    1, /* the version of the page hash: this jacket obeys PLAN_VERIFIES */
};

void layout_save(void)
{
    table_clear(SECTION_SOURCES);
    copy_octets(table_add(SECTION_SOURCES, sizeof layout), layout, sizeof layout);
}
