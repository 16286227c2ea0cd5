/* script_number.h - converts Lua's numbers to integers. */
#ifndef KVSTASH_LUA_SCRIPT_NUMBER_H
#define KVSTASH_LUA_SCRIPT_NUMBER_H

#include <stdint.h>

/* Truncates the number, as C does. */
int64_t script_number_whole(double number);
/* The same without a sign, as C converts it on this processor. */
uint64_t script_number_unsigned(double number);

#endif
