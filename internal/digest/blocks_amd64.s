#include "textflag.h"
#include "go_asm.h"
#include "md5_amd64.h"

// Each step of a digest waits for the previous one, which leaves most of the processor idle. These loops fill the gaps
// with a second stream, with SHA-256, or with both.
//
//                  MD5 state  its block  SHA-256 state (ABEF, CDGH)  its block  its words
//   first stream   AX to DX   SI         X1, X2                      R13        X3 to X6
//   second stream  R8 to R11  DI         X9, X10                     R14        X11 to X14
//
// R12, X0 and X7 are scratch registers, and X8 holds bigEndian.

// The functions of MD5's rounds leave their result in R12. They use b last, because the previous step computes it.
#define F(a, b, c, d) MOVL c, R12; XORL d, R12; ANDL b, R12; XORL d, R12
#define H(a, b, c, d) MOVL c, R12; XORL d, R12; XORL b, R12
#define I(a, b, c, d) MOVL d, R12; NOTL R12; ORL b, R12; XORL c, R12

// The two halves have no bit in common, so they can be added one by one.
#define G(a, b, c, d) ANDNL c, d, R12; ADDL R12, a; MOVL d, R12; ANDL b, R12

#define STEP(f, p, a, b, c, d, word, k, shift) \
	ADDL $k, a; ADDL (4*word)(p), a; f(a, b, c, d); ADDL R12, a; ROLL $shift, a; ADDL b, a

#define ONE_MD5(f, n, w0, w1, w2, w3, k0, k1, k2, k3, s0, s1, s2, s3) \
	STEP(f, SI, AX, BX, CX, DX, w0, k0, s0); \
	STEP(f, SI, DX, AX, BX, CX, w1, k1, s1); \
	STEP(f, SI, CX, DX, AX, BX, w2, k2, s2); \
	STEP(f, SI, BX, CX, DX, AX, w3, k3, s3)

#define TWO_MD5(f, n, w0, w1, w2, w3, k0, k1, k2, k3, s0, s1, s2, s3) \
	STEP(f, SI, AX, BX, CX, DX, w0, k0, s0); STEP(f, DI, R8, R9, R10, R11, w0, k0, s0); \
	STEP(f, SI, DX, AX, BX, CX, w1, k1, s1); STEP(f, DI, R11, R8, R9, R10, w1, k1, s1); \
	STEP(f, SI, CX, DX, AX, BX, w2, k2, s2); STEP(f, DI, R10, R11, R8, R9, w2, k2, s2); \
	STEP(f, SI, BX, CX, DX, AX, w3, k3, s3); STEP(f, DI, R9, R10, R11, R8, w3, k3, s3)

// In the macros that begin a loop or end a block, R12 points to the stream's state.
#define BEGIN_MD5(a, b, c, d) \
	MOVL (state_md5+0)(R12), a; MOVL (state_md5+4)(R12), b; MOVL (state_md5+8)(R12), c; MOVL (state_md5+12)(R12), d

#define ACCUMULATE(at, r) ADDL (state_md5+at)(R12), r; MOVL r, (state_md5+at)(R12)

#define NEXT_MD5(p, a, b, c, d) ACCUMULATE(0, a); ACCUMULATE(4, b); ACCUMULATE(8, c); ACCUMULATE(12, d); ADDQ $64, p

#define BEGIN_SHA(x, y) VMOVDQU (state_sha256+0)(R12), x; VMOVDQU (state_sha256+16)(R12), y; VMOVDQU ·bigEndian(SB), X8

#define NEXT_SHA(p, x, y) \
	VPADDD (state_sha256+0)(R12), x, x; VMOVDQU x, (state_sha256+0)(R12); \
	VPADDD (state_sha256+16)(R12), y, y; VMOVDQU y, (state_sha256+16)(R12); \
	ADDQ $64, p

#define LOAD(n, p, m) VMOVDQU (16*n)(p), m; PSHUFB X8, m

// Four rounds of SHA-256, whose part of the message is in m.
#define ROUNDS(n, x, y, m) \
	VPADDD ·constants+(16*n)(SB), m, X0; SHA256RNDS2 X0, x, y; \
	PSHUFD $0x0e, X0, X0; SHA256RNDS2 X0, y, x

// What follows in the message: next is four words after m, and before is the four before m.
#define EXTEND(before, m, next) VPALIGNR $4, before, m, X7; PADDD X7, next; SHA256MSG2 m, next

#define SHA0(p, x, y, m0, m1, m2, m3) LOAD(0, p, m0); ROUNDS(0, x, y, m0)
#define SHA1(p, x, y, m0, m1, m2, m3) LOAD(1, p, m1); ROUNDS(1, x, y, m1); SHA256MSG1 m1, m0
#define SHA2(p, x, y, m0, m1, m2, m3) LOAD(2, p, m2); ROUNDS(2, x, y, m2); SHA256MSG1 m2, m1
#define SHA3(p, x, y, m0, m1, m2, m3) LOAD(3, p, m3); ROUNDS(3, x, y, m3); EXTEND(m2, m3, m0); SHA256MSG1 m3, m2
#define SHA4(p, x, y, m0, m1, m2, m3) ROUNDS(4, x, y, m0); EXTEND(m3, m0, m1); SHA256MSG1 m0, m3
#define SHA5(p, x, y, m0, m1, m2, m3) ROUNDS(5, x, y, m1); EXTEND(m0, m1, m2); SHA256MSG1 m1, m0
#define SHA6(p, x, y, m0, m1, m2, m3) ROUNDS(6, x, y, m2); EXTEND(m1, m2, m3); SHA256MSG1 m2, m1
#define SHA7(p, x, y, m0, m1, m2, m3) ROUNDS(7, x, y, m3); EXTEND(m2, m3, m0); SHA256MSG1 m3, m2
#define SHA8(p, x, y, m0, m1, m2, m3) ROUNDS(8, x, y, m0); EXTEND(m3, m0, m1); SHA256MSG1 m0, m3
#define SHA9(p, x, y, m0, m1, m2, m3) ROUNDS(9, x, y, m1); EXTEND(m0, m1, m2); SHA256MSG1 m1, m0
#define SHA10(p, x, y, m0, m1, m2, m3) ROUNDS(10, x, y, m2); EXTEND(m1, m2, m3); SHA256MSG1 m2, m1
#define SHA11(p, x, y, m0, m1, m2, m3) ROUNDS(11, x, y, m3); EXTEND(m2, m3, m0); SHA256MSG1 m3, m2
#define SHA12(p, x, y, m0, m1, m2, m3) ROUNDS(12, x, y, m0); EXTEND(m3, m0, m1); SHA256MSG1 m0, m3
#define SHA13(p, x, y, m0, m1, m2, m3) ROUNDS(13, x, y, m1); EXTEND(m0, m1, m2)
#define SHA14(p, x, y, m0, m1, m2, m3) ROUNDS(14, x, y, m2); EXTEND(m1, m2, m3)
#define SHA15(p, x, y, m0, m1, m2, m3) ROUNDS(15, x, y, m3)

#define ONE_SHA(sixteenth) sixteenth(R13, X1, X2, X3, X4, X5, X6)
#define TWO_SHA(sixteenth) ONE_SHA(sixteenth); sixteenth(R14, X9, X10, X11, X12, X13, X14)

#define NO_MD5(f, n, w0, w1, w2, w3, k0, k1, k2, k3, s0, s1, s2, s3)

// func oneMD5(a *state, aMD5 *byte, size int)
TEXT ·oneMD5(SB), NOSPLIT, $0-24
	MOVQ a+0(FP), R12
	MOVQ aMD5+8(FP), SI
	BEGIN_MD5(AX, BX, CX, DX)

loop:
	MD5(ONE_MD5, NO_SHA)
	MOVQ a+0(FP), R12
	NEXT_MD5(SI, AX, BX, CX, DX)
	SUBQ $64, size+16(FP)
	JG   loop
	RET

// func twoMD5s(a *state, aMD5 *byte, b *state, bMD5 *byte, size int)
TEXT ·twoMD5s(SB), NOSPLIT, $0-40
	MOVQ a+0(FP), R12
	MOVQ aMD5+8(FP), SI
	BEGIN_MD5(AX, BX, CX, DX)
	MOVQ b+16(FP), R12
	MOVQ bMD5+24(FP), DI
	BEGIN_MD5(R8, R9, R10, R11)

loop:
	MD5(TWO_MD5, NO_SHA)
	MOVQ a+0(FP), R12
	NEXT_MD5(SI, AX, BX, CX, DX)
	MOVQ b+16(FP), R12
	NEXT_MD5(DI, R8, R9, R10, R11)
	SUBQ $64, size+32(FP)
	JG   loop
	RET

// func oneSHA256(a *state, aSHA *byte, size int)
TEXT ·oneSHA256(SB), NOSPLIT, $0-24
	MOVQ a+0(FP), R12
	MOVQ aSHA+8(FP), R13
	BEGIN_SHA(X1, X2)

loop:
	MD5(NO_MD5, ONE_SHA)
	MOVQ a+0(FP), R12
	NEXT_SHA(R13, X1, X2)
	SUBQ $64, size+16(FP)
	JG   loop
	RET

// func onePair(a *state, aMD5, aSHA *byte, size int)
TEXT ·onePair(SB), NOSPLIT, $0-32
	MOVQ a+0(FP), R12
	MOVQ aMD5+8(FP), SI
	BEGIN_MD5(AX, BX, CX, DX)
	MOVQ aSHA+16(FP), R13
	BEGIN_SHA(X1, X2)

loop:
	MD5(ONE_MD5, ONE_SHA)
	MOVQ a+0(FP), R12
	NEXT_MD5(SI, AX, BX, CX, DX)
	NEXT_SHA(R13, X1, X2)
	SUBQ $64, size+24(FP)
	JG   loop
	RET

// func twoPairs(a *state, aMD5, aSHA *byte, b *state, bMD5, bSHA *byte, size int)
TEXT ·twoPairs(SB), NOSPLIT, $0-56
	MOVQ a+0(FP), R12
	MOVQ aMD5+8(FP), SI
	BEGIN_MD5(AX, BX, CX, DX)
	MOVQ aSHA+16(FP), R13
	BEGIN_SHA(X1, X2)
	MOVQ b+24(FP), R12
	MOVQ bMD5+32(FP), DI
	BEGIN_MD5(R8, R9, R10, R11)
	MOVQ bSHA+40(FP), R14
	BEGIN_SHA(X9, X10)

loop:
	MD5(TWO_MD5, TWO_SHA)
	MOVQ a+0(FP), R12
	NEXT_MD5(SI, AX, BX, CX, DX)
	NEXT_SHA(R13, X1, X2)
	MOVQ b+24(FP), R12
	NEXT_MD5(DI, R8, R9, R10, R11)
	NEXT_SHA(R14, X9, X10)
	SUBQ $64, size+48(FP)
	JG   loop
	RET
