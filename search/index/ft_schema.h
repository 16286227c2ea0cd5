/* ft_schema.h - the definition of an index, read from the words of FT.CREATE.
 *
 * The same words always give the same schema. So the server stores and sends the words of the
 * commands that define (CREATE, ALTER, SYNUPDATE), and each process reads them for itself.
 *
 * Source of the syntax and the errors: the documentation and the replies of RediSearch 8.0.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_SCHEMA_H
#define KVSTASH_SEARCH_INDEX_FT_SCHEMA_H

#include "lib/resp/resp_parse.h"
#include "search/base/ft_work.h"

#define FT_FIELDS_MAX 1024u
#define FT_TEXT_FIELDS_MAX 128u
#define FT_PREFIXES_MAX 1024u
#define FT_DIM_MAX 32768u

struct json_path;
struct ft_expression;

enum ft_type {
    FT_TYPE_TEXT,
    FT_TYPE_TAG,
    FT_TYPE_NUMERIC,
    FT_TYPE_GEO,
    FT_TYPE_VECTOR,
    FT_TYPE_SHAPE
};
enum ft_algorithm { FT_FLAT, FT_HNSW, FT_SVS_VAMANA };
enum ft_element { FT_FLOAT32, FT_FLOAT64, FT_FLOAT16, FT_BFLOAT16, FT_INT8, FT_UINT8 };
enum ft_metric { FT_L2, FT_IP, FT_COSINE };

/* As FT.CREATE and FT.INFO spell them, by the enums above; NULL ends each. */
extern const char *const ft_type_names[], *const ft_algorithm_names[];
extern const char *const ft_element_names[], *const ft_metric_names[];

struct ft_vector_format {
    enum ft_algorithm algorithm;
    enum ft_element element;
    enum ft_metric metric;
    uint32_t dim;
    uint32_t m, ef_construction, ef_runtime; /* of a graph: as given, else 16, 200 and 10 */
};

/* Where a value is in a key. */
struct ft_locator {
    struct ft_text identifier; /* the field of a hash, or a JSON path */
    struct json_path *path;    /* of an index on JSON; NULL if the identifier is no path */
};

struct ft_field {
    struct ft_text name; /* what queries call it: the word behind AS, else the identifier */
    struct ft_locator locator;
    enum ft_type type;
    uint32_t number;      /* its place in the schema, which FT.ALTER does not change */
    uint32_t text_number; /* TEXT: its place among the TEXT fields */
    bool sortable, unf, noindex, nostem, case_sensitive, index_empty, index_missing;
    bool phonetic;    /* TEXT */
    bool spherical;   /* GEOSHAPE */
    bool suffix_trie; /* only for FT.INFO */
    char separator;   /* TAG; 0: none */
    double weight;    /* TEXT */
    struct ft_vector_format vector;
};

/* A property that FILTER uses. */
struct ft_filter_input {
    struct ft_locator locator;
    bool is_numeric;
};

struct ft_synonym {
    struct ft_text word, group; /* the word is folded */
    uint64_t since;             /* it holds for documents whose stamp is at least this */
};

/* Read-only for all but ft_schema.c. All texts have a NUL behind them. */
struct ft_schema {
    /* FT_SEGMENT_FORMAT, and in the upper half a fingerprint of the libraries that make words. An
     * index that was stored with another format must be built again. */
    uint64_t format;
    bool on_json, unicode_words;
    struct ft_text *prefixes; /* at least one; the empty one stands for all keys */
    uint32_t prefix_count;
    struct ft_field *fields;
    uint32_t field_count, text_field_count;
    struct ft_text filter_text; /* optional */
    struct ft_expression *filter;
    struct ft_filter_input *filter_inputs;
    uint32_t filter_input_count;
    unsigned language; /* see ft_words.h */
    bool has_language; /* LANGUAGE was given */
    double score;
    struct ft_locator language_field, score_field; /* their identifiers are optional */
    bool has_stopwords;                            /* STOPWORDS was given */
    struct ft_text *stopwords;                     /* folded, sorted */
    uint32_t stopword_count;
    size_t stopword_len_max;
    struct ft_synonym *synonyms; /* by word, after ft_schema_sort_synonyms */
    uint32_t synonym_count;
    uint32_t synonyms_sorted;  /* so many at the front are in order */
    uint32_t synonyms_for_all; /* so many at the front lose their `since` at the next sorting */
    uint32_t synonym_peak;     /* the array has grown to hold so many */
    uint64_t synonyms_since;   /* see ft_schema_set_synonyms_since */
    bool skip_initial_scan;
    bool no_offsets, no_highlight, no_freqs, no_fields, max_text_fields, index_all; /* FT.INFO */
    struct ft_work memory; /* owns all of the above */
};

/* From the words behind the index's name. The caller destroys the schema; it needs neither the
 * words nor the work any longer. */
struct ft_schema *ft_schema_create(const struct resp_arg *words, size_t n, struct ft_work *w);
void ft_schema_destroy(struct ft_schema *s);

/* FT.ALTER, from the words behind the index's name: [SKIPINITIALSCAN] SCHEMA ADD field...
 * Older segments stay valid: they have no values for the new fields. Every fingerprint changes.
 * After a failure the schema is as before; after a success pointers to fields are stale. */
bool ft_schema_alter(
    struct ft_schema *s, const struct resp_arg *words, size_t n, struct ft_work *w);
/* FT.SYNUPDATE, likewise: group [SKIPINITIALSCAN] word... Queries expand synonyms, so no document
 * needs to be indexed again. Without SKIPINITIALSCAN all synonyms hold for all documents.
 * It only appends: call ft_schema_sort_synonyms once behind a series, before any query. */
bool ft_schema_add_synonyms(
    struct ft_schema *s, const struct resp_arg *words, size_t n, struct ft_work *w);
/* Puts the added synonyms in order, and drops repeated ones. False: private memory is short. */
bool ft_schema_sort_synonyms(struct ft_schema *s);
/* Would the sorted schema accept these words of FT.SYNUPDATE? If not, the work has the error. */
bool ft_schema_check_synonyms(
    const struct ft_schema *s, const struct resp_arg *words, size_t n, struct ft_work *w);
/* Synonyms that are added next with SKIPINITIALSCAN hold for documents from this stamp on. */
void ft_schema_set_synonyms_since(struct ft_schema *s, uint64_t stamp);

/* By its name in queries. NULL: there is none. */
const struct ft_field *ft_schema_field(const struct ft_schema *s, struct ft_text name);
/* Does the key begin with one of the prefixes? */
bool ft_schema_covers(const struct ft_schema *s, struct ft_text key);
/* The rules (ft_words.h) for a document or a query in this language. Only the index's own language
 * decides on case, so that a word always finds its own spelling. */
unsigned ft_schema_word_rules(const struct ft_schema *s, unsigned language);
/* The word is folded. */
bool ft_schema_is_stopword(const struct ft_schema *s, struct ft_text word);
/* The name of the index's language, in lower case. */
const char *ft_schema_language(const struct ft_schema *s);

#endif
