/* files.S - what all pages share: their look, and parts of their scripts. */
#include "lib/web/file.inc"

    .section .rodata
    file web_css, lib/web/page/page.css
    file web_parts, lib/web/page/parts.js

    .section .note.GNU-stack, "", %progbits
