/* rows_geo.c - commands on places, which are scores of sorted sets.
 *
 * Facts are those that Redis 7.0.15 tells with COMMAND INFO and COMMAND DOCS; the sentences are our
 * own. How rows are written: call/command_row.h.
 */
#include <stddef.h>

#include "types/geo/cmd_geo.h"
#include "types/common/touches.h"
#include "runtime/call/command_keys.h"
#include "runtime/call/command_table.h"

/* clang-format off */
const struct command_row command_rows_geo[] = {
    {.name = "geoadd", .run = cmd_geoadd, .arity = -5, .flags = CMD_WRITE | CMD_DENYOOM,
        .acl = ACL_GEO, .group = "geo", .since = "3.2.0",
        .complexity = "O(log N) for each member of a sorted set of N",
        .summary = "Adds members with coordinates to a sorted set.",
        KEY_AT(1, KEY_RW | KEY_UPDATE), HISTORY({"6.2.0", "CH, NX and XX"}),
        ARGS(
            ARG("key", KEY), ARG("condition", ONEOF, .flags = ARG_OPTIONAL, .since = "6.2.0", ARGS(
                TOKEN("nx", "NX"), TOKEN("xx", "XX"))),
            TOKEN("change", "CH", .flags = ARG_OPTIONAL, .since = "6.2.0"),
            ARG("longitude_latitude_member", BLOCK, .flags = ARG_MULTIPLE, ARGS(
                ARG("longitude", DOUBLE), ARG("latitude", DOUBLE), ARG("member", STRING))))},
    {.name = "geodist", .run = cmd_geodist, .arity = -4, .flags = CMD_READONLY,
        .acl = ACL_GEO, .group = "geo", .since = "3.2.0", .complexity = "O(1) for each of the two",
        .summary = "Returns how far apart two members are.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(
            ARG("key", KEY), ARG("member1", STRING), ARG("member2", STRING),
            ARG("unit", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"), TOKEN("mi", "MI"))))},
    {.name = "geohash", .run = cmd_geohash, .arity = -2, .flags = CMD_READONLY,
        .acl = ACL_GEO, .group = "geo", .since = "3.2.0", .complexity = "O(1) for each member",
        .summary = "Returns the positions of members as geohash strings.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("member", STRING, .flags = ARG_MULTIPLE))},
    {.name = "geopos", .run = cmd_geopos, .arity = -2, .flags = CMD_READONLY,
        .acl = ACL_GEO, .group = "geo", .since = "3.2.0", .complexity = "O(1) for each member",
        .summary = "Returns the longitudes and latitudes of members.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("member", STRING, .flags = ARG_MULTIPLE))},
    {.name = "georadius", .run = cmd_georadius, .arity = -6,
        .flags = CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS | CMD_MAY_STORE, .find_keys = command_keys_georadius,
        .touches = touches_later, .acl = ACL_GEO, .group = "geo", .since = "3.2.0",
        .complexity = "O(log N + M) for N members, of which M lie around the area",
        .summary = "Returns or stores the members within a distance from a place.",
        KEY_SPECS(1, 1, 1,
            KEY_SPEC(1, 0, 1, KEY_RO | KEY_ACCESS),
            KEY_AFTER_KEYWORD("STORE", 6, KEY_OW | KEY_UPDATE),
            KEY_AFTER_KEYWORD("STOREDIST", 6, KEY_OW | KEY_UPDATE)),
        DEPRECATED("6.2.0", "`GEOSEARCH` and `GEOSEARCHSTORE` with BYRADIUS"),
        HISTORY({"6.2.0", "ANY after COUNT"}, {"7.0.0", "Units in upper case"}),
        ARGS(
            ARG("key", KEY), ARG("longitude", DOUBLE), ARG("latitude", DOUBLE),
            ARG("radius", DOUBLE), ARG("unit", ONEOF, ARGS(
                TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"), TOKEN("mi", "MI"))),
            TOKEN("withcoord", "WITHCOORD", .flags = ARG_OPTIONAL),
            TOKEN("withdist", "WITHDIST", .flags = ARG_OPTIONAL),
            TOKEN("withhash", "WITHHASH", .flags = ARG_OPTIONAL),
            ARG("count", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER, .token = "COUNT"),
                TOKEN("any", "ANY", .flags = ARG_OPTIONAL, .since = "6.2.0"))),
            ARG("order", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("asc", "ASC"), TOKEN("desc", "DESC"))),
            ARG("key", KEY, .flags = ARG_OPTIONAL, .token = "STORE", .key_spec = 1),
            ARG("key", KEY, .flags = ARG_OPTIONAL, .token = "STOREDIST", .key_spec = 2))},
    {.name = "georadius_ro", .run = cmd_georadius_ro, .arity = -6, .flags = CMD_READONLY,
        .touches = touches_later, .acl = ACL_GEO, .group = "geo", .since = "3.2.10",
        .complexity = "O(log N + M) for N members, of which M lie around the area",
        .summary = "Returns the members within a distance from a place.",
        KEY_AT(1, KEY_RO | KEY_ACCESS), DEPRECATED("6.2.0", "`GEOSEARCH` with BYRADIUS"),
        HISTORY({"6.2.0", "ANY after COUNT"}),
        ARGS(
            ARG("key", KEY), ARG("longitude", DOUBLE), ARG("latitude", DOUBLE),
            ARG("radius", DOUBLE), ARG("unit", ONEOF, ARGS(
                TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"), TOKEN("mi", "MI"))),
            TOKEN("withcoord", "WITHCOORD", .flags = ARG_OPTIONAL),
            TOKEN("withdist", "WITHDIST", .flags = ARG_OPTIONAL),
            TOKEN("withhash", "WITHHASH", .flags = ARG_OPTIONAL),
            ARG("count", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER, .token = "COUNT"),
                TOKEN("any", "ANY", .flags = ARG_OPTIONAL, .since = "6.2.0"))),
            ARG("order", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("asc", "ASC"), TOKEN("desc", "DESC"))))},
    {.name = "georadiusbymember", .run = cmd_georadiusbymember, .arity = -5,
        .flags = CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS | CMD_MAY_STORE, .find_keys = command_keys_georadius,
        .touches = touches_later, .acl = ACL_GEO, .group = "geo", .since = "3.2.0",
        .complexity = "O(log N + M) for N members, of which M lie around the area",
        .summary = "Returns or stores the members within a distance from another.",
        KEY_SPECS(1, 1, 1,
            KEY_SPEC(1, 0, 1, KEY_RO | KEY_ACCESS),
            KEY_AFTER_KEYWORD("STORE", 5, KEY_OW | KEY_UPDATE),
            KEY_AFTER_KEYWORD("STOREDIST", 5, KEY_OW | KEY_UPDATE)),
        DEPRECATED("6.2.0", "`GEOSEARCH` and `GEOSEARCHSTORE` with BYRADIUS and FROMMEMBER"),
        HISTORY({"7.0.0", "Units in upper case"}),
        ARGS(
            ARG("key", KEY), ARG("member", STRING), ARG("radius", DOUBLE),
            ARG("unit", ONEOF, ARGS(
                TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"), TOKEN("mi", "MI"))),
            TOKEN("withcoord", "WITHCOORD", .flags = ARG_OPTIONAL),
            TOKEN("withdist", "WITHDIST", .flags = ARG_OPTIONAL),
            TOKEN("withhash", "WITHHASH", .flags = ARG_OPTIONAL),
            ARG("count", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER, .token = "COUNT"),
                TOKEN("any", "ANY", .flags = ARG_OPTIONAL))),
            ARG("order", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("asc", "ASC"), TOKEN("desc", "DESC"))),
            ARG("key", KEY, .flags = ARG_OPTIONAL, .token = "STORE", .key_spec = 1),
            ARG("key", KEY, .flags = ARG_OPTIONAL, .token = "STOREDIST", .key_spec = 2))},
    {.name = "georadiusbymember_ro", .run = cmd_georadiusbymember_ro, .arity = -5, .flags = CMD_READONLY,
        .touches = touches_later, .acl = ACL_GEO, .group = "geo", .since = "3.2.10",
        .complexity = "O(log N + M) for N members, of which M lie around the area",
        .summary = "Returns the members within a distance from another.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        DEPRECATED("6.2.0", "`GEOSEARCH` with BYRADIUS and FROMMEMBER"),
        ARGS(
            ARG("key", KEY), ARG("member", STRING), ARG("radius", DOUBLE),
            ARG("unit", ONEOF, ARGS(
                TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"), TOKEN("mi", "MI"))),
            TOKEN("withcoord", "WITHCOORD", .flags = ARG_OPTIONAL),
            TOKEN("withdist", "WITHDIST", .flags = ARG_OPTIONAL),
            TOKEN("withhash", "WITHHASH", .flags = ARG_OPTIONAL),
            ARG("count", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER, .token = "COUNT"),
                TOKEN("any", "ANY", .flags = ARG_OPTIONAL))),
            ARG("order", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("asc", "ASC"), TOKEN("desc", "DESC"))))},
    {.name = "geosearch", .run = cmd_geosearch, .arity = -7, .flags = CMD_READONLY,
        .touches = touches_later, .acl = ACL_GEO, .group = "geo", .since = "6.2.0",
        .complexity = "O(log N + M) for N members, of which M lie around the area",
        .summary = "Returns the members inside a circle, a box or a polygon.",
        KEY_AT(1, KEY_RO | KEY_ACCESS), HISTORY({"7.0.0", "Units in upper case"}),
        ARGS(
            ARG("key", KEY), ARG("from", ONEOF, ARGS(
                ARG("member", STRING, .token = "FROMMEMBER"),
                ARG("longitude_latitude", BLOCK, .token = "FROMLONLAT", ARGS(
                    ARG("longitude", DOUBLE), ARG("latitude", DOUBLE))))),
            ARG("by", ONEOF, ARGS(
                ARG("circle", BLOCK, ARGS(
                    ARG("radius", DOUBLE, .token = "BYRADIUS"), ARG("unit", ONEOF, ARGS(
                        TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"),
                        TOKEN("mi", "MI"))))),
                ARG("box", BLOCK, ARGS(
                    ARG("width", DOUBLE, .token = "BYBOX"), ARG("height", DOUBLE),
                    ARG("unit", ONEOF, ARGS(
                        TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"),
                        TOKEN("mi", "MI"))))),
                ARG("polygon", BLOCK, .since = "9.0.0", ARGS(
                    ARG("num-vertices", INTEGER, .token = "BYPOLYGON"),
                    ARG("vertices", BLOCK, .flags = ARG_MULTIPLE, ARGS(
                        ARG("longitude", DOUBLE), ARG("latitude", DOUBLE))))))),
            ARG("order", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("asc", "ASC"), TOKEN("desc", "DESC"))),
            ARG("count", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER, .token = "COUNT"),
                TOKEN("any", "ANY", .flags = ARG_OPTIONAL))),
            TOKEN("withcoord", "WITHCOORD", .flags = ARG_OPTIONAL),
            TOKEN("withdist", "WITHDIST", .flags = ARG_OPTIONAL),
            TOKEN("withhash", "WITHHASH", .flags = ARG_OPTIONAL))},
    {.name = "geosearchstore", .run = cmd_geosearchstore, .arity = -8, .flags = CMD_WRITE | CMD_DENYOOM,
        .touches = touches_later, .stores = stores_first, .acl = ACL_GEO, .group = "geo", .since = "6.2.0",
        .complexity = "O(log N + M) for N members, of which M lie around the area",
        .summary = "Stores the members inside a circle or a box.",
        KEY_SPECS(1, 2, 1,
            KEY_SPEC(1, 0, 1, KEY_OW | KEY_UPDATE),
            KEY_SPEC(2, 0, 1, KEY_RO | KEY_ACCESS)),
        HISTORY({"7.0.0", "Units in upper case"}),
        ARGS(
            ARG("destination", KEY), ARG("source", KEY, .key_spec = 1),
            ARG("from", ONEOF, ARGS(
                ARG("member", STRING, .token = "FROMMEMBER"),
                ARG("longitude_latitude", BLOCK, .token = "FROMLONLAT", ARGS(
                    ARG("longitude", DOUBLE), ARG("latitude", DOUBLE))))),
            ARG("by", ONEOF, ARGS(
                ARG("circle", BLOCK, ARGS(
                    ARG("radius", DOUBLE, .token = "BYRADIUS"), ARG("unit", ONEOF, ARGS(
                        TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"),
                        TOKEN("mi", "MI"))))),
                ARG("box", BLOCK, ARGS(
                    ARG("width", DOUBLE, .token = "BYBOX"), ARG("height", DOUBLE),
                    ARG("unit", ONEOF, ARGS(
                        TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"),
                        TOKEN("mi", "MI"))))),
                ARG("polygon", BLOCK, .since = "9.0.0", ARGS(
                    ARG("num-vertices", INTEGER, .token = "BYPOLYGON"),
                    ARG("vertices", BLOCK, .flags = ARG_MULTIPLE, ARGS(
                        ARG("longitude", DOUBLE), ARG("latitude", DOUBLE))))))),
            ARG("order", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("asc", "ASC"), TOKEN("desc", "DESC"))),
            ARG("count", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER, .token = "COUNT"),
                TOKEN("any", "ANY", .flags = ARG_OPTIONAL))),
            TOKEN("storedist", "STOREDIST", .flags = ARG_OPTIONAL))},
    {0},
};
