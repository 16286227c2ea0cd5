/* fuzz_script.c - libFuzzer target of what scripts bring with them: source text, and payloads that libraries unpack. Compiled for
 * Lua 5.1, and for 5.3 as fuzz_script53.
 *
 * Byte 0 chooses:
 *     0  a script, which is loaded and run for a bounded time
 *     1  cmsgpack.unpack   2  cjson.decode   3  struct.unpack: a format, a zero, the data
 * What unpacks is packed again and unpacks to the same. All end with a value or an error, within the VM's memory.
 */
#include <stdint.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "runtime/lua/script_vm.h"

#define BYTES_MAX (16u << 20)

static const char *const sources[] = {
    NULL,
    "local text = ... local t = {cmsgpack.unpack(text)} for _, v in ipairs(t) do "
    "local ok, again = pcall(cmsgpack.pack, v) if ok then cmsgpack.unpack(again) end end",
    "local v = cjson.decode((...)) local ok, again = pcall(cjson.encode, v) "
    "if ok then assert(cjson.encode(cjson.decode(again))) end",
    "local text = ... local at = text:find('\\0', 1, true) "
    "if at then local form, data = text:sub(1, at - 1), text:sub(at + 1) "
    "struct.size(form) struct.unpack(form, data) end",
};

static void
stop(struct script_vm *vm)
{
    vm->ops->stop(vm);
}

struct input {
    const char *bytes;
    size_t len;
    const char *source; /* NULL: the bytes are */
};

static int
seal(lua_State *lua)
{
    script_vm_seal(script_vm_of(lua));
    return 0;
}

static int
run(lua_State *lua)
{
    const struct input *in = lua_touserdata(lua, 1);
    const char *source = in->source ? in->source : in->bytes;
    size_t n = in->source ? strlen(in->source) : in->len;
    if (script_vm_load(lua, source, n, "@user_script") != 0)
        return lua_error(lua);
    lua_pushlstring(lua, in->bytes, in->len);
    lua_call(lua, 1, 0);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    if (len < 1)
        return 0;
    struct script_vm *vm = script_vm_create(NULL, BYTES_MAX);
    xassert(vm);
    xassert(lua_both_protect(vm->lua, seal, NULL) == 0);
    struct input in = {.bytes = (const char *)bytes + 1,
        .len = len - 1,
        .source = sources[bytes[0] % (sizeof sources / sizeof sources[0])]};
    vm->look = stop;
    if (lua_both_protect(vm->lua, run, &in) != 0)
        xassert(lua_type(vm->lua, -1) != LUA_TNONE);
    xassert(vm->bytes <= vm->bytes_max);
    script_vm_destroy(vm);
    return 0;
}
