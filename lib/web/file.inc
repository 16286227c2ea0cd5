/* file.inc - a file as part of the program: nothing is looked for when it runs. `file NAME, PATH` in
 * the source's folder lies from NAME to NAME_end. */
    .macro file name, path
    .globl \name, \name\()_end
\name:
    .incbin "\path"
\name\()_end:
    .endm
