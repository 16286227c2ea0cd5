/* ft_score.h - the formulas of the scorers.
 *
 * A document's score is the sum over the clauses that it matches, each times its weights, and then
 * times the document's own score. With N documents of which n have a term, f times:
 *
 *   BM25STD  ln(1 + (N - n + 0.5) / (n + 0.5)) * 2.2 f / (f + 1.2 (0.25 + 0.75 length / mean))
 *   TFIDF    floor(log2(1 + N / n)) * f; the sum is divided by the document's highest frequency
 *            (DOCNORM: its length), and by the distance of the words
 *   BM25     the same logarithm * f / (f + 1.2 (0.5 + 0.5 mean)); divided by that distance
 *   DISMAX   f; a union counts with its best clause, and the document's score does not count
 *
 * Source: RediSearch's documentation of scoring, and its replies; Robertson and Zaragoza (2009).
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_SCORE_H
#define KVSTASH_SEARCH_QUERY_FT_SCORE_H

#include "search/query/ft_query.h"
#include "search/query/ft_view.h"

struct ft_scoring {
    enum ft_scorer scorer;
    double documents;
    double tanh_factor;
    /* A frequency f counts as f / (f + base + per_word * length) if it saturates. */
    bool saturates;
    double base, per_word;
    /* Segments add the parts of a sum in different orders, and equal documents must have equal
     * scores. So a sum of more than two parts is rounded to a float. */
    bool rounds;
};

struct ft_scoring ft_scoring_of(const struct ft_options *options, const struct ft_view *view);

/* The factor of a term that so many documents have. */
double ft_score_term(const struct ft_scoring *s, uint64_t documents);
/* The factor of "*", which every document has once. */
double ft_score_all(const struct ft_scoring *s);
/* What a range, a place or a vector adds to the sum. */
double ft_score_filter(const struct ft_scoring *s);

/* What a term with this factor adds to the sum. */
static inline double
ft_score_posting(const struct ft_scoring *s, double factor, const struct ft_segment *segment,
    uint32_t document, uint32_t frequency)
{
    if (!s->saturates || factor == 0)
        return factor * frequency;
    uint32_t length = ft_segment_length(segment, document);
    return factor * frequency / (frequency + s->base + s->per_word * length);
}

/* Is the sum to be divided by the distance of the words? */
bool ft_score_needs_distance(const struct ft_scoring *s);
/* Is the score of each document in this segment just its sum? */
bool ft_score_is_sum(const struct ft_scoring *s, const struct ft_segment *segment);
/* The score from the sum. */
double ft_score_finish(
    const struct ft_scoring *s, double sum, const struct ft_segment *segment, uint32_t document);

#endif
