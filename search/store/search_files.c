/* search_files.c - see search_files.h. */
#include "search/store/search_files.h"

#include "lib/format/rdb_out.h"
#include "lib/resp/resp_write.h"
#include "search/store/search_catalog.h"

void
search_files_write(const struct shm_region *r, void *out)
{
    const struct shm_search_sh *root = shm_search_at(r, r->shards[SHM_SEARCH_HOME].search);
    struct buf *fields = out, text = {0};
    struct resp_out commands = {.buf = &text, .version = 2};
    buf_clear(fields, 0);
    for (const struct shm_search_index_sh *sh = root ? shm_search_at(r, root->indexes) : NULL; sh;
         sh = shm_search_at(r, sh->next)) {
        buf_clear(&text, SIZE_MAX);
        resp_out_array(&commands, 2);
        resp_out_bulk_str(&commands, "SELECT");
        resp_out_bulk_int(&commands, (int64_t)sh->db);
        fields->failed |= !search_definition_export(r, sh, &text);
        rdb_out_byte(fields, RDB_OP_AUX);
        rdb_out_string(fields, SEARCH_FILES_AUX, strlen(SEARCH_FILES_AUX), false);
        rdb_out_string(fields, text.data, text.len, false);
    }
    buf_destroy(&text);
}
