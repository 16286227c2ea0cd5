/* node_list.c - see node_list.h. */
#include "lib/topology/node_list.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/address.h"

#define WORD_MAX (NODE_LIST_HOST + 32)
#define PORT_MAX 65535
#define BUS_ABOVE 10000
#define DIGITS "0123456789"
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-." DIGITS

static const char bad_word[] = "Each member is HOST[:PORT][@CLUSTER-PORT], such as "
                               "node1, 10.0.0.1:6379 or [::1]:6379@7000.";
static const char bad_range[] = "A range counts upwards without leading zeros, as in node-{0..5}.";

/* Moves *text past the number. Returns -1 if there is none. */
static int
take_number(const char **text)
{
    size_t len = strspn(*text, DIGITS);
    if (len == 0 || len > 5 || (len > 1 && **text == '0'))
        return -1;
    int number = (int)strtol(*text, NULL, 10);
    *text += len;
    return number;
}

/* Moves *text past the host. */
static bool
take_host(const char **text, char host[NODE_LIST_HOST])
{
    bool bracket = **text == '[';
    const char *from = *text + bracket;
    size_t len = bracket ? strcspn(from, "]") : strspn(from, NAME_LETTERS);
    if (len == 0 || len >= NODE_LIST_HOST || (bracket && from[len] != ']'))
        return false;
    memcpy(host, from, len);
    host[len] = '\0';
    *text = from + len + bracket;
    return !bracket || address_is_ip(host);
}

/* Moves *text past the sign and the port. Returns 0 if they are absent, -1 for an invalid port. */
static int
take_port(const char **text, char sign)
{
    if (**text != sign)
        return 0;
    ++*text;
    int port = take_number(text);
    return port >= 1 && port <= PORT_MAX ? port : -1;
}

static const char *
add_node(struct node_list *list, const char *word)
{
    struct listed_node node;
    if (!take_host(&word, node.host))
        return bad_word;
    int port = take_port(&word, ':');
    node.bus = take_port(&word, '@');
    if (port < 0 || node.bus < 0 || *word)
        return bad_word;
    if (port && !node.bus)
        node.bus = port + BUS_ABOVE <= PORT_MAX ? port + BUS_ABOVE : port - BUS_ABOVE;
    for (const struct listed_node *n = list->nodes; n < list->nodes + list->count; n++)
        if (strcasecmp(n->host, node.host) == 0 && (n->bus == node.bus || !n->bus || !node.bus))
            return "A member is listed twice. Members on the same host need explicit ports.";
    if (list->count == NODE_LIST_MAX)
        return "Too many members: a cluster has at most 1000 nodes.";
    list->nodes[list->count++] = node;
    return NULL;
}

static const char *
add_word(struct node_list *list, const char *word)
{
    const char *brace = strchr(word, '{'), *wrong = NULL;
    if (!brace)
        return add_node(list, word);
    const char *rest = brace + 1;
    int first = take_number(&rest);
    if (first < 0 || strncmp(rest, "..", 2) != 0)
        return bad_range;
    rest += 2;
    int last = take_number(&rest);
    if (last < first || *rest != '}')
        return bad_range;
    for (int i = first; i <= last && !wrong; i++) {
        char one[WORD_MAX + 16];
        snprintf(one, sizeof one, "%.*s%d%s", (int)(brace - word), word, i, rest + 1);
        wrong = add_node(list, one);
    }
    return wrong;
}

const char *
node_list_read(struct node_list *list, const char *text)
{
    *list = (struct node_list){.nodes = malloc(NODE_LIST_MAX * sizeof *list->nodes)};
    const char *wrong = list->nodes ? NULL : "Out of memory for the member list.";
    for (text += strspn(text, " "); *text && !wrong; text += strspn(text, " ")) {
        char word[WORD_MAX];
        size_t len = strcspn(text, " ");
        snprintf(word, sizeof word, "%.*s", (int)len, text);
        wrong = len < sizeof word ? add_word(list, word) : bad_word;
        text += len;
    }
    if (wrong) {
        free(list->nodes);
        *list = (struct node_list){0};
    }
    return wrong;
}
