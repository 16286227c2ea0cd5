/* symbols.c - see symbols.h. The file is ELF, as elf(5) describes it. Every offset in it is checked
 * against its length. */
#include "lib/base/panic/symbols.h"

#include <dlfcn.h>
#include <elf.h>
#include <fcntl.h>
#include <link.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

void
symbols_open(struct symbols *s)
{
    struct stat st;
    int fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    *s = (struct symbols){0};
    if (fd < 0)
        return;
    if (fstat(fd, &st) == 0 && st.st_size > (off_t)sizeof(ElfW(Ehdr))) {
        void *file = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
        if (file != MAP_FAILED)
            *s = (struct symbols){.file = file, .bytes = (size_t)st.st_size};
    }
    close(fd);
}

void
symbols_close(struct symbols *s)
{
    if (s->file)
        munmap((void *)(uintptr_t)s->file, s->bytes);
    *s = (struct symbols){0};
}

/* n items of a size at an offset of the file; NULL: they do not lie in it. */
static const void *
file_items(const struct symbols *s, uint64_t at, uint64_t n, uint64_t size)
{
    bool fits = at <= s->bytes && (size == 0 || n <= (s->bytes - at) / size);
    return fits && at % sizeof(void *) == 0 ? s->file + at : NULL;
}

/* The function that has the offset, in one table of symbols. */
static const char *
find_in_symbol_table(const struct symbols *s, const ElfW(Shdr) * table, const ElfW(Shdr) * names,
    uintptr_t offset, uintptr_t *begin)
{
    size_t n = table->sh_size / sizeof(ElfW(Sym));
    const ElfW(Sym) *symbol = file_items(s, table->sh_offset, n, sizeof *symbol);
    if (!symbol || names->sh_offset > s->bytes || names->sh_size > s->bytes - names->sh_offset)
        return NULL;
    const char *text = (const char *)s->file + names->sh_offset;
    for (size_t i = 0; i < n; i++) {
        const ElfW(Sym) *y = &symbol[i];
        if ((y->st_info & 0xf) != STT_FUNC || offset < y->st_value ||
            offset - y->st_value >= y->st_size)
            continue;
        if (y->st_name >= names->sh_size ||
            !memchr(text + y->st_name, '\0', names->sh_size - y->st_name))
            return NULL;
        *begin = y->st_value;
        return text + y->st_name;
    }
    return NULL;
}

/* The program's function at an offset; NULL: there is no name for it. */
static const char *
function_at(const struct symbols *s, uintptr_t offset, uintptr_t *begin)
{
    const ElfW(Ehdr) *head = (const void *)s->file;
    if (!head || memcmp(head->e_ident, ELFMAG, SELFMAG) != 0)
        return NULL;
    const ElfW(Shdr) *section = file_items(s, head->e_shoff, head->e_shnum, sizeof *section);
    for (unsigned i = 0; section && i < head->e_shnum; i++) {
        if (section[i].sh_type != SHT_SYMTAB || section[i].sh_link >= head->e_shnum)
            continue;
        return find_in_symbol_table(s, &section[i], &section[section[i].sh_link], offset, begin);
    }
    return NULL;
}

void
symbols_name(const struct symbols *s, uintptr_t address, char *text, size_t room)
{
    Dl_info at, own;
    uintptr_t begin = 0;
    if (dladdr((const void *)address, &at) == 0 ||
        !at.dli_fname) { /* NOLINT(performance-no-int-to-ptr) */
        snprintf(text, room, "0x%lx", (unsigned long)address);
        return;
    }
    const char *file = strrchr(at.dli_fname, '/') ? strrchr(at.dli_fname, '/') + 1 : at.dli_fname;
    uintptr_t base = (uintptr_t)at.dli_fbase, offset = address - base;
    bool is_own = dladdr((const void *)(uintptr_t)&symbols_name, &own) != 0 &&
        own.dli_fbase == at.dli_fbase;
    const char *name = is_own ? function_at(s, offset, &begin) : at.dli_sname;
    if (!is_own && name)
        begin = (uintptr_t)at.dli_saddr - base;
    if (name)
        snprintf(text, room, "%.200s+0x%lx (%s+0x%lx)", name, (unsigned long)(offset - begin), file,
            (unsigned long)offset);
    else
        snprintf(text, room, "%s+0x%lx", file, (unsigned long)offset);
}
