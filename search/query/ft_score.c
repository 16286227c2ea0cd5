/* ft_score.c - the formulas of the scorers (see ft_score.h). */
#include "search/query/ft_score.h"

#include <math.h>

#include "search/query/ft_counts.h"

#define K1 ((double)1.2f) /* RediSearch has it as a float, which shows in the last digits */
#define B 0.75

static bool
is_standard(const struct ft_scoring *s)
{
    return s->scorer <= FT_BM25STD_NORM;
}

struct ft_scoring
ft_scoring_of(const struct ft_options *options, const struct ft_view *view)
{
    const uint64_t documents = view->shard ? view->shard->counts.documents : view->documents;
    const uint64_t length_sum = view->shard ? view->shard->counts.length_sum : view->length_sum;
    double mean = documents ? (double)length_sum / (double)documents : 0;
    struct ft_scoring s = {.scorer = options->scorer,
        .documents = (double)documents,
        .tanh_factor = (double)options->tanh_factor,
        .saturates = options->scorer <= FT_BM25};
    if (s.scorer == FT_BM25) {
        s.base = K1 * (0.5 + 0.5 * mean);
    } else {
        s.base = mean > 0 ? K1 * (1 - B) : K1; /* without text all have the mean length */
        s.per_word = mean > 0 ? K1 * B / mean : 0;
    }
    return s;
}

double
ft_score_all(const struct ft_scoring *s)
{
    return is_standard(s) ? K1 + 1 : 1;
}

/* A term's documents include dead ones, so they can be more than all that live. */
double
ft_score_term(const struct ft_scoring *s, uint64_t documents)
{
    double n = fmax(fmin((double)documents, s->documents), 1);
    if (is_standard(s))
        return (K1 + 1) * log(1 + (fmax(s->documents - n, 0) + 0.5) / (n + 0.5));
    return s->scorer == FT_DISMAX ? 1 : floor(log2(1 + (s->documents + 1) / n));
}

double
ft_score_filter(const struct ft_scoring *s)
{
    return is_standard(s) ? 0 : s->saturates ? 1 / (1 + s->base) : 1;
}

bool
ft_score_needs_distance(const struct ft_scoring *s)
{
    return s->scorer >= FT_BM25 && s->scorer <= FT_TFIDF_DOCNORM;
}

bool
ft_score_is_sum(const struct ft_scoring *s, const struct ft_segment *segment)
{
    return s->scorer == FT_BM25STD && !s->rounds && !segment->head.scores;
}

double
ft_score_finish(
    const struct ft_scoring *s, double sum, const struct ft_segment *segment, uint32_t document)
{
    double score = s->scorer == FT_DOCSCORE ? 1 : sum;
    if (s->scorer != FT_DISMAX)
        score *= ft_segment_score(segment, document);
    if (s->scorer == FT_BM25STD_TANH)
        score = tanh(score / s->tanh_factor);
    else if (s->scorer == FT_TFIDF)
        score /= ft_segment_top_frequency(segment, document);
    else if (s->scorer == FT_TFIDF_DOCNORM)
        score /= fmax(ft_segment_length(segment, document), 1);
    return isnan(score) ? 0 : s->rounds ? (float)score : score;
}
