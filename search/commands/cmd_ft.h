/* cmd_ft.h - the commands of search, for their rows (rows_search.c). */
#ifndef KVSTASH_SEARCH_COMMANDS_CMD_FT_H
#define KVSTASH_SEARCH_COMMANDS_CMD_FT_H

#include "runtime/call/command_row.h"

/* cmd_ft_define.c. Those with "if" are the forms in which Redis sends them to replicas. */
command_fn cmd_ft_create, cmd_ft_create_if_new, cmd_ft_alter, cmd_ft_alter_if_new, cmd_ft_synupdate;
command_fn cmd_ft_aliasadd, cmd_ft_aliasadd_if_new, cmd_ft_aliasupdate;
command_fn cmd_ft_aliasdel, cmd_ft_aliasdel_if_there;
/* cmd_ft_drop.c */
command_fn cmd_ft_drop, cmd_ft_dropindex, cmd_ft_dropindex_if_there;
/* cmd_ft_search.c */
command_fn cmd_ft_search, cmd_ft_explain, cmd_ft_explaincli, cmd_ft_tagvals;
/* cmd_ft_aggregate.c */
command_fn cmd_ft_aggregate, cmd_ft_cursor, cmd_ft_hybrid;
/* cmd_ft_info.c */
command_fn cmd_ft_info, cmd_ft_list, cmd_ft_aliaslist, cmd_ft_syndump;
/* cmd_ft_suggest.c */
command_fn cmd_ft_sugadd, cmd_ft_sugdel, cmd_ft_sugget, cmd_ft_suglen;
/* cmd_ft_spelling.c */
command_fn cmd_ft_spellcheck, cmd_ft_dictdump;
/* cmd_ft_profile.c */
command_fn cmd_ft_profile;
/* cmd_ft_config.c */
command_fn cmd_ft_config_get, cmd_ft_config_set;

#endif
