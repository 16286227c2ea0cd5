/* man_metrics.c - kvstash-metrics(7) from the table of metrics (see man_tables.h). */
#include "man/man_tables.h"

#include <stdio.h>
#include <string.h>

#include "command/metrics.h"

#define PAGE_DATE "December 20, 2026" /* of the last change of the table; so builds are equal */

const char *const man_metric_kinds[] = {"gauge", "counter", "histogram", "summary"};

static const char head[] =
    ".\\\" Made from the table of metrics by man_metrics; changes belong into "
    "command/tbl_metrics.h.\n"
    ".Dd " PAGE_DATE "\n"
    ".Dt KVSTASH-METRICS 7\n"
    ".Os\n"
    ".Sh NAME\n"
    ".Nm kvstash-metrics\n"
    ".Nd the metrics of kvstash\n"
    ".Sh DESCRIPTION\n"
    "With\n"
    ".Cm prometheus-listen\n"
    "of\n"
    ".Xr kvstash.conf 5 ,\n"
    ".Xr kvstash 8\n"
    "serves these metrics at\n"
    ".Pa /metrics ,\n"
    "in the formats of Prometheus and OpenMetrics.\n"
    "Names that begin with redis_ are those of redis_exporter.\n"
    "The field is the name of the same number in INFO.\n"
    ".Bl -tag -width Ds\n";

static const char tail[] = ".El\n"
                           ".Sh SEE ALSO\n"
                           ".Xr kvstash.conf 5 ,\n"
                           ".Xr kvstash-commands 7 ,\n"
                           ".Xr kvstash 8\n";

/* A word that mdoc does not take for anything else. */
static void
put_word(const char *word)
{
    for (; *word; word++)
        fputs(*word == '-' ? "\\-" : (const char[]){*word, '\0'}, stdout);
}

static void
put_metric(const struct metric *m)
{
    fputs(".It Li ", stdout);
    put_word(m->name);
    printf("\n%s\n", m->help);
    printf("A %s", man_metric_kinds[m->kind]);
    if (m->unit)
        printf(" in %s", m->unit);
    if (m->field) {
        fputs("; field ", stdout);
        put_word(m->field);
    }
    puts(".");
}

void
man_metrics(void)
{
    fputs(head, stdout);
    for (const struct metric *m = metrics_table; m->name; m++)
        put_metric(m);
    fputs(tail, stdout);
}
