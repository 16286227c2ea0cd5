/* program.S - the program for the kernel (times.bpf.c), as clang made it, inside kvstash-trace. */
    .section .rodata
    .balign 8
    .global times_program, times_program_end
times_program:
    .incbin "telemetry/probes/times.bpf.o"
times_program_end:
    .byte 0
    .section .note.GNU-stack, "", @progbits
