/* script_number.h - Lua's numbers as whole ones. */
#ifndef KVSTASH_LUA_SCRIPT_NUMBER_H
#define KVSTASH_LUA_SCRIPT_NUMBER_H

#include <stdint.h>

/* The number without what is behind its point, as C cuts it. */
int64_t script_number_whole(double number);
/* The same without a sign, as C converts it on this processor. */
uint64_t script_number_unsigned(double number);

#endif
