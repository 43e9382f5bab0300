// STREAMS loads the eight pointers at CX.
#define STREAMS \
	MOVQ 0(CX), R8; MOVQ 8(CX), R9; MOVQ 16(CX), R10; MOVQ 24(CX), R11; \
	MOVQ 32(CX), R12; MOVQ 40(CX), R13; MOVQ 48(CX), AX; MOVQ 56(CX), BX

// WORDS loads four words of each stream and transposes them, so that a register has one word of all.
#define WORDS(at, w0, w1, w2, w3) \
	VMOVDQU at(R8)(SI*1), X8; VINSERTI128 $1, at(R12)(SI*1), Y8, Y8; \
	VMOVDQU at(R9)(SI*1), X9; VINSERTI128 $1, at(R13)(SI*1), Y9, Y9; \
	VMOVDQU at(R10)(SI*1), X10; VINSERTI128 $1, at(AX)(SI*1), Y10, Y10; \
	VMOVDQU at(R11)(SI*1), X11; VINSERTI128 $1, at(BX)(SI*1), Y11, Y11; \
	VPUNPCKLDQ Y9, Y8, Y12; VPUNPCKHDQ Y9, Y8, Y13; \
	VPUNPCKLDQ Y11, Y10, Y8; VPUNPCKHDQ Y11, Y10, Y9; \
	VPUNPCKLQDQ Y8, Y12, w0; VPUNPCKHQDQ Y8, Y12, w1; \
	VPUNPCKLQDQ Y9, Y13, w2; VPUNPCKHQDQ Y9, Y13, w3
