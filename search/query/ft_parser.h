/* ft_parser.h - what the parts of the query parser share.
 *
 *   ft_parser.c   characters, errors, and new nodes
 *   ft_query.c    words and operators
 *   ft_clause.c   what follows the name of a field that is not TEXT; KNN; attributes
 *
 * A function that reads a clause sets *node to NULL if the clause has only stop words.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_PARSER_H
#define KVSTASH_SEARCH_QUERY_FT_PARSER_H

#include "search/query/ft_query.h"

#define FT_END (-1)

struct ft_parser {
    struct ft_query *query;
    struct ft_text text;
    size_t at;
    unsigned dialect, depth;
    ft_mask fields;    /* the TEXT fields that words are sought in */
    unsigned in_field; /* how many names of TEXT fields have narrowed them */
    struct ft_work *work;
};

/* The name of a field, where it stands. */
struct ft_name {
    struct ft_text text;
    size_t at;
};

/* A word, a quoted text or a parameter, with the stars around it. */
struct ft_atom {
    struct ft_text text; /* as it is written, without quotes; of a parameter its value */
    enum ft_form form;
    bool quoted, is_parameter;
};

/* ---- ft_parser.c ---- */

/* The character so many places ahead, or FT_END. */
static inline int
ft_parser_ahead(const struct ft_parser *p, size_t n)
{
    return p->at + n < p->text.len ? (unsigned char)p->text.bytes[p->at + n] : FT_END;
}

static inline bool
ft_is_letter(int c)
{
    return c != FT_END && !ft_is_separator((char)c);
}

static inline enum ft_form
ft_form_of_stars(bool before, bool behind)
{
    return before ? (behind ? FT_INFIX : FT_SUFFIX) : (behind ? FT_PREFIX : FT_EXACT);
}

/* Moves past white space and the punctuation that means nothing. Returns the next character. */
int ft_parser_peek(struct ft_parser *p);
/* The same, and moves past these signs if they follow. False is no failure. */
bool ft_parser_take(struct ft_parser *p, const char *signs);
/* The same, but their absence is a syntax error. */
bool ft_parser_expect(struct ft_parser *p, const char *signs);
/* Fails with "WHAT at offset N near WORD". */
bool ft_parser_fail_at(struct ft_parser *p, const char *what, size_t at);
bool ft_parser_syntax_error(struct ft_parser *p);
/* Of the number that stands here, as 12, -1.5 or 1e+3; 0: there is none. */
size_t ft_parser_number_len(const struct ft_parser *p);
/* Takes the word that stands here, without its backslashes. */
bool ft_parser_word(struct ft_parser *p, struct ft_text *word);
/* Takes the "$name" that stands here, and finds its value. Dialect 1 has no parameters. */
bool ft_parser_parameter(struct ft_parser *p, struct ft_text *name, struct ft_text *value);
/* Takes "@name". */
bool ft_parser_name(struct ft_parser *p, struct ft_name *name);
bool ft_parser_at_atom(struct ft_parser *p);
bool ft_parser_atom(struct ft_parser *p, struct ft_atom *atom);

/* Finds a field that can be searched. Dialect 1 has no errors for a field that is unknown or of
 * another type: then *field is NULL, as it is for NOINDEX, and the clause matches nothing. */
bool ft_parser_field(
    struct ft_parser *p, struct ft_name name, enum ft_type type, const struct ft_field **field);
bool ft_parser_fail_empty(struct ft_parser *p);

struct ft_node *ft_parser_node(struct ft_parser *p, enum ft_node_kind kind);

/* The children of a node that is still to be made. */
struct ft_operands {
    struct ft_node **nodes;
    uint32_t count;
};
/* Leaves NULL out. */
bool ft_parser_add(struct ft_parser *p, struct ft_operands *operands, struct ft_node *node);
/* Of no operands *node is NULL; AND and OR of one are that one. */
bool ft_parser_join(struct ft_parser *p, enum ft_node_kind kind, struct ft_operands operands,
    struct ft_node **node);
/* Makes *node the only child of a new one. */
bool ft_parser_wrap(struct ft_parser *p, enum ft_node_kind kind, struct ft_node **node);

/* ---- ft_clause.c ---- */

/* Each begins at its "{", its "[", or its sign of comparison. */
bool ft_clause_tags(struct ft_parser *p, struct ft_name name, struct ft_node **node);
bool ft_clause_brackets(struct ft_parser *p, struct ft_name name, struct ft_node **node);
bool ft_clause_comparison(struct ft_parser *p, struct ft_name name, struct ft_node **node);
bool ft_clause_attributes(struct ft_parser *p, struct ft_node *node);
bool ft_clause_nearest(struct ft_parser *p);
/* Gives the distance of KNN its usual name, __FIELD_score. */
bool ft_clause_name_distance(struct ft_parser *p);
/* From the words of the option FILTER or GEOFILTER. */
bool ft_clause_filter(struct ft_parser *p, struct ft_args words, struct ft_node **node);

#endif
