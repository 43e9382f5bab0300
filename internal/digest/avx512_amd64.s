#include "textflag.h"
#include "lanes_amd64.h"

// Each of the eight 32-bit lanes of a register belongs to one stream. Y0 to Y3 hold the state, Y4
// to Y7 the state before the block, and Y16 to Y31 the words of the block. R8 to R13, AX and BX
// point to the streams, and SI is the offset in each.

// The functions of the four rounds, as truth tables that are indexed by the bits d, c and b.
#define F $0xd8
#define G $0xac
#define H $0x96
#define I $0x63

#define STEP(f, n, a, b, c, d, word, shift) \
	VPADDD.BCST ·sines+(4*(n))(SB), a, a; VPADDD word, a, a; \
	VMOVDQA d, Y8; VPTERNLOGD f, b, c, Y8; \
	VPADDD Y8, a, a; VPROLD $shift, a, a; VPADDD b, a, a

#define STEPS(f, n, w0, w1, w2, w3, s0, s1, s2, s3) \
	STEP(f, n, Y0, Y1, Y2, Y3, w0, s0); \
	STEP(f, n+1, Y3, Y0, Y1, Y2, w1, s1); \
	STEP(f, n+2, Y2, Y3, Y0, Y1, w2, s2); \
	STEP(f, n+3, Y1, Y2, Y3, Y0, w3, s3)

// func lanesAVX512(state *[4][lanes]uint32, streams *[lanes]*byte, size int)
TEXT ·lanesAVX512(SB), NOSPLIT, $0-24
	MOVQ streams+8(FP), CX
	STREAMS
	MOVQ size+16(FP), DI
	XORQ SI, SI

	MOVQ    state+0(FP), CX
	VMOVDQU 0(CX), Y0
	VMOVDQU 32(CX), Y1
	VMOVDQU 64(CX), Y2
	VMOVDQU 96(CX), Y3

loop:
	WORDS(0, Y16, Y17, Y18, Y19)
	WORDS(16, Y20, Y21, Y22, Y23)
	WORDS(32, Y24, Y25, Y26, Y27)
	WORDS(48, Y28, Y29, Y30, Y31)
	VMOVDQA Y0, Y4
	VMOVDQA Y1, Y5
	VMOVDQA Y2, Y6
	VMOVDQA Y3, Y7

	STEPS(F, 0, Y16, Y17, Y18, Y19, 7, 12, 17, 22)
	STEPS(F, 4, Y20, Y21, Y22, Y23, 7, 12, 17, 22)
	STEPS(F, 8, Y24, Y25, Y26, Y27, 7, 12, 17, 22)
	STEPS(F, 12, Y28, Y29, Y30, Y31, 7, 12, 17, 22)

	STEPS(G, 16, Y17, Y22, Y27, Y16, 5, 9, 14, 20)
	STEPS(G, 20, Y21, Y26, Y31, Y20, 5, 9, 14, 20)
	STEPS(G, 24, Y25, Y30, Y19, Y24, 5, 9, 14, 20)
	STEPS(G, 28, Y29, Y18, Y23, Y28, 5, 9, 14, 20)

	STEPS(H, 32, Y21, Y24, Y27, Y30, 4, 11, 16, 23)
	STEPS(H, 36, Y17, Y20, Y23, Y26, 4, 11, 16, 23)
	STEPS(H, 40, Y29, Y16, Y19, Y22, 4, 11, 16, 23)
	STEPS(H, 44, Y25, Y28, Y31, Y18, 4, 11, 16, 23)

	STEPS(I, 48, Y16, Y23, Y30, Y21, 6, 10, 15, 21)
	STEPS(I, 52, Y28, Y19, Y26, Y17, 6, 10, 15, 21)
	STEPS(I, 56, Y24, Y31, Y22, Y29, 6, 10, 15, 21)
	STEPS(I, 60, Y20, Y27, Y18, Y25, 6, 10, 15, 21)

	VPADDD Y4, Y0, Y0
	VPADDD Y5, Y1, Y1
	VPADDD Y6, Y2, Y2
	VPADDD Y7, Y3, Y3
	ADDQ   $64, SI
	CMPQ   SI, DI
	JB     loop

	VMOVDQU Y0, 0(CX)
	VMOVDQU Y1, 32(CX)
	VMOVDQU Y2, 64(CX)
	VMOVDQU Y3, 96(CX)
	VZEROUPPER
	RET
