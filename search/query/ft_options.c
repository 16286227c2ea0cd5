/* ft_options.c - the options that shape a query (see ft_options.h). */
#include "search/query/ft_options.h"

#include "search/query/ft_query.h"

static const char *const scorer_names[] = {"BM25STD", "BM25STD.TANH", "BM25STD.NORM", "BM25",
    "TFIDF", "TFIDF.DOCNORM", "DISMAX", "DOCSCORE", NULL};
static const char *const left_out[] = {
    "WITHPAYLOADS", "PAYLOAD", "EXPLAINSCORE", "FULLSCOREINFO", "WITHRAWIDS", NULL};

struct ft_options
ft_options_default(const struct ft_schema *schema, struct ft_settings settings)
{
    return (struct ft_options){.settings = settings,
        .dialect = settings.dialect,
        .scorer = (enum ft_scorer)settings.scorer,
        .language = schema->language,
        .timeout_ms = -1,
        .slop = -1,
        .tanh_factor = 4};
}

static bool
read_scorer(struct ft_options *o, struct ft_args *a)
{
    int scorer = ft_args_try_choice(a, scorer_names);
    struct ft_text name;
    if (scorer >= 0) {
        o->scorer = (enum ft_scorer)scorer;
        return true;
    }
    if (ft_args_take(a, "HAMMING"))
        return ft_fail_unsupported(a->work, "SCORER HAMMING");
    return ft_args_text(a, "SCORER", &name) &&
        ft_fail(a->work, "No such scorer %.*s", FT_SHOW(name));
}

static bool
read_dialect(struct ft_options *o, struct ft_args *a)
{
    int64_t dialect;
    if (!ft_args_try_integer(a, 1, 4, &dialect))
        return ft_fail(a->work, "DIALECT requires a non negative integer >=1 and <= 4");
    o->dialect = (unsigned)dialect;
    return true;
}

static bool
read_filter(struct ft_options *o, struct ft_args *a, const char *option, size_t words)
{
    if (ft_args_left(a) < words)
        return ft_fail(a->work, "%s requires %zu arguments", option, words);
    if (!(o->filters = ft_grow(a->work, o->filters, o->filter_count, sizeof *o->filters)))
        return false;
    o->filters[o->filter_count++] = (struct ft_args){a->words + a->at, words, 0, a->work};
    a->at += words;
    return true;
}

bool
ft_options_read(struct ft_options *o, struct ft_args *a)
{
    struct ft_text word;
    const struct ft_flag flags[] = {{"VERBATIM", &o->verbatim}, {"NOSTOPWORDS", &o->no_stopwords},
        {"INORDER", &o->in_order}, {"WITHCOUNT", NULL}, {"WITHOUTCOUNT", NULL}, {0}};
    if (ft_args_take(a, "DIALECT"))
        return read_dialect(o, a);
    if (ft_args_take(a, "PARAMS"))
        return ft_args_params(a, &o->params);
    if (ft_args_take_flag(a, flags))
        return true;
    if (ft_args_take(a, "TIMEOUT"))
        return ft_args_try_integer(a, 0, INT64_MAX, &o->timeout_ms) ||
            ft_fail(a->work, "TIMEOUT requires a non negative integer");
    if (ft_args_take(a, "SCORER"))
        return read_scorer(o, a);
    if (ft_args_take(a, "BM25STD_TANH_FACTOR"))
        return ft_args_integer(a, "BM25STD_TANH_FACTOR", 1, 10000, &o->tanh_factor);
    if (ft_args_take(a, "SLOP"))
        return ft_args_integer(a, "SLOP", INT32_MIN, FT_ANY_SLOP, &o->slop);
    if (ft_args_take(a, "LANGUAGE"))
        return ft_args_text(a, "LANGUAGE", &word) &&
            (ft_language_find(word, &o->language) ||
                ft_fail(a->work, "No such language: `%.*s` is not supported", FT_SHOW(word)));
    if (ft_args_take(a, "INFIELDS"))
        return ft_args_list(a, "INFIELDS", &o->in_fields);
    if (ft_args_take(a, "INKEYS"))
        return ft_args_list(a, "INKEYS", &o->in_keys);
    if (ft_args_take(a, "FILTER"))
        return read_filter(o, a, "FILTER", 3);
    if (ft_args_take(a, "GEOFILTER"))
        return read_filter(o, a, "GEOFILTER", 5);
    if (ft_args_take(a, "EXPANDER"))
        return (o->no_stems = ft_args_take(a, "SYNONYM")) || ft_args_take(a, "DEFAULT") ||
            ft_fail_unsupported(a->work, "An EXPANDER other than DEFAULT and SYNONYM");
    if (ft_args_take(a, "FORMAT"))
        return ft_args_take(a, "STRING") ||
            ft_fail_unsupported(a->work, "A FORMAT other than STRING");
    if (ft_args_take(a, "WITHSORTKEYS"))
        return ft_fail_unsupported(a->work, "WITHSORTKEYS outside FT.SEARCH");
    int refused = ft_args_try_choice(a, left_out);
    if (refused >= 0)
        return ft_fail_unsupported(a->work, left_out[refused]);
    word = ft_args_peek(a);
    return ft_fail(
        a->work, "Unknown argument `%.*s` at position %zu for <main>", FT_SHOW(word), a->at);
}

bool
ft_options_read_limit(struct ft_args *a, uint64_t most, uint64_t *offset, uint64_t *limit)
{
    int64_t first, count;
    if (ft_args_left(a) < 2)
        return ft_fail(a->work, "LIMIT requires two arguments");
    if (!ft_args_try_integer(a, 0, INT64_MAX, &first) ||
        !ft_args_try_integer(a, 0, INT64_MAX, &count))
        return ft_fail(a->work, "LIMIT needs two numeric arguments");
    *offset = (uint64_t)first;
    *limit = (uint64_t)count;
    return (*limit <= most && *offset <= most) ||
        ft_fail(a->work, "%s exceeds maximum of %ju", *limit > most ? "LIMIT" : "OFFSET",
            (uintmax_t)most);
}
