/* files.S - the sentinel's page at /, as part of the program. */
#include "lib/web/file.inc"

    .section .rodata
    file sentinel_html, sentinel/front/page/index.html
    file sentinel_css, sentinel/front/page/groups.css
    file sentinel_js, sentinel/front/page/groups.js

    .section .note.GNU-stack, "", %progbits
