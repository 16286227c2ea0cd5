/* title.c - overwrites the command line with a title (see title.h). The kernel shows the bytes
 * between the first argument and the end of the last one, or of the environment if they are one
 * text (proc(5), cmdline). */
#include "lib/base/title.h"

#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

static char *place, *words; /* the memory that ps shows, and a copy of its old content */
static size_t room;

/* The end of a list's strings, as far as they lie back to back from `end` on. */
static char *
end_of_strings(char *const *list, char *end)
{
    for (; *list == end && end; list++)
        end += strlen(end) + 1;
    return end;
}

static void
point_to_copy(char **list)
{
    for (; *list >= place && *list < place + room; list++)
        *list = words + (*list - place);
}

void
title_begin(int argc, char **argv)
{
    if (argc == 0)
        return;
    place = argv[0];
    room = (size_t)(end_of_strings(environ, end_of_strings(argv, place)) - place);
    words = malloc(room + 1);
    if (!words) {
        room = 0;
        return;
    }
    memcpy(words, place, room);
    point_to_copy(argv);
    point_to_copy(environ);
}

void
title_hide(const char *secret)
{
    if (room > 0 && secret >= words && secret < words + room)
        memset(place + (secret - words), '*', strlen(secret));
}

void
title_set(const char *name, const char *title)
{
    prctl(PR_SET_NAME, name);
    if (room < 2)
        return;
    memset(place, 0, room);
    snprintf(place, room, "%s", title);
}
