/* files.S - the exporter's page at /, as part of the program. */
#include "lib/web/file.inc"

    .section .rodata
    file exporter_html, telemetry/exporter/page/index.html
    file exporter_js, telemetry/exporter/page/page.js

    .section .note.GNU-stack, "", %progbits
