/* build_id.c - see build_id.h. */
#include "lib/base/build_id.h"

#include <elf.h>
#include <link.h>
#include <string.h>

#define ALIGNED(n) (((n) + 3u) & ~3u)

struct wanted {
    const char *name;
    uint64_t id;
};

static int
look(struct dl_phdr_info *info, size_t size, void *arg)
{
    struct wanted *wanted = arg;
    (void)size;
    if (!strstr(info->dlpi_name, wanted->name))
        return 0;
    for (int i = 0; i < info->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &info->dlpi_phdr[i];
        const char *at = (const char *)info->dlpi_addr + segment->p_vaddr;
        const char *end = at + segment->p_memsz;
        while (segment->p_type == PT_NOTE && at + sizeof(ElfW(Nhdr)) <= end) {
            const ElfW(Nhdr) *note = (const void *)at;
            const char *content = at + sizeof *note + ALIGNED(note->n_namesz);
            if (note->n_type == NT_GNU_BUILD_ID && note->n_descsz >= sizeof(uint64_t))
                memcpy(&wanted->id, content, sizeof(uint64_t));
            at = content + ALIGNED(note->n_descsz);
        }
    }
    return 1;
}

uint64_t
build_id_of_library(const char *name)
{
    struct wanted wanted = {name, 0};
    dl_iterate_phdr(look, &wanted);
    return wanted.id;
}

uint64_t
build_id(void)
{
    static uint64_t id;
    if (id == 0)
        id = build_id_of_library(""); /* the program itself comes first */
    return id;
}
