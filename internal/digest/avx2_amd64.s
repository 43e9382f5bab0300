#include "lanes_amd64.h"
#include "md5_amd64.h"

// The registers are used as in avx512_amd64.s. AVX2 has only 16, so the words of the block are on the stack, at DX.
// Y15 has all bits set.

// The functions of the rounds leave their result in Y8. They use b last, because the previous step computes it.
#define F(a, b, c, d) VPXOR c, d, Y8; VPAND b, Y8, Y8; VPXOR d, Y8, Y8
#define G(a, b, c, d) VPANDN c, d, Y8; VPADDD Y8, a, a; VPAND b, d, Y8
#define H(a, b, c, d) VPXOR c, d, Y8; VPXOR b, Y8, Y8
#define I(a, b, c, d) VPXOR Y15, d, Y8; VPOR b, Y8, Y8; VPXOR c, Y8, Y8

#define STEP(f, n, a, b, c, d, word, shift) \
	VPBROADCASTD ·sines+(4*(n))(SB), Y9; VPADDD (32*word)(DX), Y9, Y9; VPADDD Y9, a, a; \
	f(a, b, c, d); VPADDD Y8, a, a; \
	VPSLLD $shift, a, Y8; VPSRLD $(32-shift), a, a; VPADDD b, Y8, Y8; VPADDD Y8, a, a

#define STEPS(f, n, w0, w1, w2, w3, k0, k1, k2, k3, s0, s1, s2, s3) \
	STEP(f, n, Y0, Y1, Y2, Y3, w0, s0); \
	STEP(f, n+1, Y3, Y0, Y1, Y2, w1, s1); \
	STEP(f, n+2, Y2, Y3, Y0, Y1, w2, s2); \
	STEP(f, n+3, Y1, Y2, Y3, Y0, w3, s3)

#define STORE_WORDS(at) \
	WORDS(at, Y4, Y5, Y6, Y7); \
	VMOVDQA Y4, (8*at)(DX); VMOVDQA Y5, (8*at+32)(DX); VMOVDQA Y6, (8*at+64)(DX); VMOVDQA Y7, (8*at+96)(DX)

#define ACCUMULATE(at, r) VPADDD at(CX), r, r; VMOVDQU r, at(CX)

// func lanesAVX2(state *[4][lanes]uint32, streams *[lanes]*byte, size int)
TEXT ·lanesAVX2(SB), 0, $544-24
	MOVQ streams+8(FP), CX
	STREAMS
	MOVQ size+16(FP), DI
	XORQ SI, SI
	LEAQ 31(SP), DX
	ANDQ $-32, DX

	MOVQ     state+0(FP), CX
	VMOVDQU  0(CX), Y0
	VMOVDQU  32(CX), Y1
	VMOVDQU  64(CX), Y2
	VMOVDQU  96(CX), Y3
	VPCMPEQD Y15, Y15, Y15

loop:
	STORE_WORDS(0)
	STORE_WORDS(16)
	STORE_WORDS(32)
	STORE_WORDS(48)
	MD5(STEPS, NO_SHA)
	ACCUMULATE(0, Y0)
	ACCUMULATE(32, Y1)
	ACCUMULATE(64, Y2)
	ACCUMULATE(96, Y3)
	ADDQ $64, SI
	CMPQ SI, DI
	JB   loop

	VZEROUPPER
	RET
