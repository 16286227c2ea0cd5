/* build_id.c - see build_id.h. */
#include "lib/base/build_id.h"

#include <elf.h>
#include <endian.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ALIGNED(n) (((n) + 3u) & ~3u)

/* Tests and their tools do not link commit.c. */
extern const char build_commit_linked[] __attribute__((weak));

struct id_search {
    const char *name;
    uint64_t id;
};

static int
read_build_id_note(struct dl_phdr_info *info, size_t size, void *arg)
{
    struct id_search *wanted = arg;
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
    struct id_search wanted = {name, 0};
    dl_iterate_phdr(read_build_id_note, &wanted);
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

uint64_t
build_id_shown(void)
{
    return be64toh(build_id());
}

const char *
build_commit(void)
{
    return build_commit_linked ? build_commit_linked : "unknown";
}

void
build_print_version(const char *line)
{
    puts(line);
    if (isatty(STDOUT_FILENO))
        printf("commit %s, build id " BUILD_ID_FORMAT "\n", build_commit(), build_id_shown());
}
