/* proc_title.c - the template's variables (see proc_title.h). Their names are redis-server's. */
#include "master/proc_title.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/title.h"

static const char *
text_of(const struct config_sh *c, enum param_id id)
{
    return c->text[params[id].text];
}

void
proc_title_address(const struct config_sh *c, char *text, size_t room)
{
    const char *bind = text_of(c, PARAM_BIND);
    int port = (int)config_value(c, PARAM_PORT);
    if (port == 0)
        port = (int)config_value(c, PARAM_TLS_PORT);
    if (port == 0)
        snprintf(text, room, "%s", text_of(c, PARAM_UNIXSOCKET));
    else
        snprintf(text, room, "%.*s:%d", (int)strcspn(bind, " "), bind, port);
}

void
proc_title_set(const struct config_sh *c, const char *config_file)
{
    char address[160], port[16], tls_port[16], title[512] = "";
    const struct {
        const char *name, *value;
    } variables[] = {{"{title}", "kvstash"}, {"{listen-addr}", address}, {"{server-mode}", ""},
        {"{port}", port}, {"{tls-port}", tls_port}, {"{unixsocket}", text_of(c, PARAM_UNIXSOCKET)},
        {"{config-file}", config_file}};
    if (!config_value(c, PARAM_SET_PROC_TITLE))
        return;
    proc_title_address(c, address, sizeof address);
    snprintf(port, sizeof port, "%d", (int)config_value(c, PARAM_PORT));
    snprintf(tls_port, sizeof tls_port, "%d", (int)config_value(c, PARAM_TLS_PORT));
    for (const char *p = text_of(c, PARAM_PROC_TITLE_TEMPLATE);
         *p && strlen(title) + 1 < sizeof title;) {
        size_t n = strlen(title), i = 0, count = sizeof variables / sizeof variables[0];
        while (i < count && strncasecmp(p, variables[i].name, strlen(variables[i].name)) != 0)
            i++;
        snprintf(title + n, sizeof title - n, "%.*s", i < count ? (int)(sizeof title - n) : 1,
            i < count ? variables[i].value : p);
        p += i < count ? strlen(variables[i].name) : 1;
    }
    size_t n = strlen(title);
    while (n > 0 && title[n - 1] == ' ')
        title[--n] = '\0';
    title_set("kvstash", title);
}
