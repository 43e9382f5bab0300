#include "textflag.h"

// One loop computes both digests of a block each. Their steps wait for each other, but not for
// those of the other digest, so the processor does the SHA-256 in the gaps of the MD5.
//
// MD5 has its state in AX, BX, CX and DX, its block at SI, and R9 to compute in. SHA-256 has
// its state in X1 (ABEF) and X2 (CDGH), its block at R14 and then in X3 to X6, and X0 and X7
// to compute in.

// The rounds of MD5: what is added to a, with the word of the message, is a function of
// b, c and d, of which b is known last.
#define MD5(a, b, word, k, shift) \
	ADDL $k, a; ADDL (4*word)(SI), a; ADDL R9, a; ROLL $shift, a; ADDL b, a

#define F(a, b, c, d, word, k, shift) \
	MOVL c, R9; XORL d, R9; ANDL b, R9; XORL d, R9; \
	MD5(a, b, word, k, shift)

// The two halves have no bit in common, so they can be added one by one.
#define G(a, b, c, d, word, k, shift) \
	ANDNL c, d, R9; ADDL R9, a; MOVL d, R9; ANDL b, R9; \
	MD5(a, b, word, k, shift)

#define H(a, b, c, d, word, k, shift) \
	MOVL c, R9; XORL d, R9; XORL b, R9; \
	MD5(a, b, word, k, shift)

#define I(a, b, c, d, word, k, shift) \
	MOVL d, R9; NOTL R9; ORL b, R9; XORL c, R9; \
	MD5(a, b, word, k, shift)

// Four rounds of SHA-256, whose part of the message is in m.
#define LOAD(n, m) \
	VMOVDQU (16*n)(R14), m; PSHUFB X8, m

#define ROUNDS(n, m) \
	VPADDD ·constants+(16*n)(SB), m, X0; SHA256RNDS2 X0, X1, X2; \
	PSHUFD $0x0e, X0, X0; SHA256RNDS2 X0, X2, X1

// What follows in the message: next is four words after m, and before is the four before m.
#define EXTEND(before, m, next) \
	VPALIGNR $4, before, m, X7; PADDD X7, next; SHA256MSG2 m, next

// func blocks(md5 *[4]uint32, sha256 *[8]uint32, m, s []byte)
TEXT ·blocks(SB), NOSPLIT, $0-64
	MOVQ    sha256+8(FP), R8
	VMOVDQU (R8), X1
	VMOVDQU 16(R8), X2
	PSHUFD  $0xb1, X1, X1
	PSHUFD  $0x1b, X2, X2
	VMOVDQA X1, X7
	PALIGNR $8, X2, X1
	PBLENDW $0xf0, X7, X2
	VMOVDQU ·bigEndian(SB), X8

	MOVQ md5+0(FP), R8
	MOVL 0(R8), AX
	MOVL 4(R8), BX
	MOVL 8(R8), CX
	MOVL 12(R8), DX

	MOVQ m_base+16(FP), SI
	MOVQ m_len+24(FP), DI
	ADDQ SI, DI
	MOVQ s_base+40(FP), R14

loop:
	MOVL    AX, R10
	MOVL    BX, R11
	MOVL    CX, R12
	MOVL    DX, R13
	VMOVDQA X1, X9
	VMOVDQA X2, X10

	F(AX, BX, CX, DX, 0, 0xd76aa478, 7)
	F(DX, AX, BX, CX, 1, 0xe8c7b756, 12)
	F(CX, DX, AX, BX, 2, 0x242070db, 17)
	F(BX, CX, DX, AX, 3, 0xc1bdceee, 22)
	LOAD(0, X3)
	ROUNDS(0, X3)

	F(AX, BX, CX, DX, 4, 0xf57c0faf, 7)
	F(DX, AX, BX, CX, 5, 0x4787c62a, 12)
	F(CX, DX, AX, BX, 6, 0xa8304613, 17)
	F(BX, CX, DX, AX, 7, 0xfd469501, 22)
	LOAD(1, X4)
	ROUNDS(1, X4)
	SHA256MSG1 X4, X3

	F(AX, BX, CX, DX, 8, 0x698098d8, 7)
	F(DX, AX, BX, CX, 9, 0x8b44f7af, 12)
	F(CX, DX, AX, BX, 10, 0xffff5bb1, 17)
	F(BX, CX, DX, AX, 11, 0x895cd7be, 22)
	LOAD(2, X5)
	ROUNDS(2, X5)
	SHA256MSG1 X5, X4

	F(AX, BX, CX, DX, 12, 0x6b901122, 7)
	F(DX, AX, BX, CX, 13, 0xfd987193, 12)
	F(CX, DX, AX, BX, 14, 0xa679438e, 17)
	F(BX, CX, DX, AX, 15, 0x49b40821, 22)
	LOAD(3, X6)
	ROUNDS(3, X6)
	EXTEND(X5, X6, X3)
	SHA256MSG1 X6, X5

	G(AX, BX, CX, DX, 1, 0xf61e2562, 5)
	G(DX, AX, BX, CX, 6, 0xc040b340, 9)
	G(CX, DX, AX, BX, 11, 0x265e5a51, 14)
	G(BX, CX, DX, AX, 0, 0xe9b6c7aa, 20)
	ROUNDS(4, X3)
	EXTEND(X6, X3, X4)
	SHA256MSG1 X3, X6

	G(AX, BX, CX, DX, 5, 0xd62f105d, 5)
	G(DX, AX, BX, CX, 10, 0x02441453, 9)
	G(CX, DX, AX, BX, 15, 0xd8a1e681, 14)
	G(BX, CX, DX, AX, 4, 0xe7d3fbc8, 20)
	ROUNDS(5, X4)
	EXTEND(X3, X4, X5)
	SHA256MSG1 X4, X3

	G(AX, BX, CX, DX, 9, 0x21e1cde6, 5)
	G(DX, AX, BX, CX, 14, 0xc33707d6, 9)
	G(CX, DX, AX, BX, 3, 0xf4d50d87, 14)
	G(BX, CX, DX, AX, 8, 0x455a14ed, 20)
	ROUNDS(6, X5)
	EXTEND(X4, X5, X6)
	SHA256MSG1 X5, X4

	G(AX, BX, CX, DX, 13, 0xa9e3e905, 5)
	G(DX, AX, BX, CX, 2, 0xfcefa3f8, 9)
	G(CX, DX, AX, BX, 7, 0x676f02d9, 14)
	G(BX, CX, DX, AX, 12, 0x8d2a4c8a, 20)
	ROUNDS(7, X6)
	EXTEND(X5, X6, X3)
	SHA256MSG1 X6, X5

	H(AX, BX, CX, DX, 5, 0xfffa3942, 4)
	H(DX, AX, BX, CX, 8, 0x8771f681, 11)
	H(CX, DX, AX, BX, 11, 0x6d9d6122, 16)
	H(BX, CX, DX, AX, 14, 0xfde5380c, 23)
	ROUNDS(8, X3)
	EXTEND(X6, X3, X4)
	SHA256MSG1 X3, X6

	H(AX, BX, CX, DX, 1, 0xa4beea44, 4)
	H(DX, AX, BX, CX, 4, 0x4bdecfa9, 11)
	H(CX, DX, AX, BX, 7, 0xf6bb4b60, 16)
	H(BX, CX, DX, AX, 10, 0xbebfbc70, 23)
	ROUNDS(9, X4)
	EXTEND(X3, X4, X5)
	SHA256MSG1 X4, X3

	H(AX, BX, CX, DX, 13, 0x289b7ec6, 4)
	H(DX, AX, BX, CX, 0, 0xeaa127fa, 11)
	H(CX, DX, AX, BX, 3, 0xd4ef3085, 16)
	H(BX, CX, DX, AX, 6, 0x04881d05, 23)
	ROUNDS(10, X5)
	EXTEND(X4, X5, X6)
	SHA256MSG1 X5, X4

	H(AX, BX, CX, DX, 9, 0xd9d4d039, 4)
	H(DX, AX, BX, CX, 12, 0xe6db99e5, 11)
	H(CX, DX, AX, BX, 15, 0x1fa27cf8, 16)
	H(BX, CX, DX, AX, 2, 0xc4ac5665, 23)
	ROUNDS(11, X6)
	EXTEND(X5, X6, X3)
	SHA256MSG1 X6, X5

	I(AX, BX, CX, DX, 0, 0xf4292244, 6)
	I(DX, AX, BX, CX, 7, 0x432aff97, 10)
	I(CX, DX, AX, BX, 14, 0xab9423a7, 15)
	I(BX, CX, DX, AX, 5, 0xfc93a039, 21)
	ROUNDS(12, X3)
	EXTEND(X6, X3, X4)
	SHA256MSG1 X3, X6

	I(AX, BX, CX, DX, 12, 0x655b59c3, 6)
	I(DX, AX, BX, CX, 3, 0x8f0ccc92, 10)
	I(CX, DX, AX, BX, 10, 0xffeff47d, 15)
	I(BX, CX, DX, AX, 1, 0x85845dd1, 21)
	ROUNDS(13, X4)
	EXTEND(X3, X4, X5)

	I(AX, BX, CX, DX, 8, 0x6fa87e4f, 6)
	I(DX, AX, BX, CX, 15, 0xfe2ce6e0, 10)
	I(CX, DX, AX, BX, 6, 0xa3014314, 15)
	I(BX, CX, DX, AX, 13, 0x4e0811a1, 21)
	ROUNDS(14, X5)
	EXTEND(X4, X5, X6)

	I(AX, BX, CX, DX, 4, 0xf7537e82, 6)
	I(DX, AX, BX, CX, 11, 0xbd3af235, 10)
	I(CX, DX, AX, BX, 2, 0x2ad7d2bb, 15)
	I(BX, CX, DX, AX, 9, 0xeb86d391, 21)
	ROUNDS(15, X6)

	ADDL  R10, AX
	ADDL  R11, BX
	ADDL  R12, CX
	ADDL  R13, DX
	PADDD X9, X1
	PADDD X10, X2
	ADDQ  $64, SI
	ADDQ  $64, R14
	CMPQ  SI, DI
	JB    loop

	MOVL AX, 0(R8)
	MOVL BX, 4(R8)
	MOVL CX, 8(R8)
	MOVL DX, 12(R8)

	MOVQ    sha256+8(FP), R8
	PSHUFD  $0x1b, X1, X1
	PSHUFD  $0xb1, X2, X2
	VMOVDQA X1, X7
	PBLENDW $0xf0, X2, X1
	PALIGNR $8, X7, X2
	VMOVDQU X1, (R8)
	VMOVDQU X2, 16(R8)
	RET

// func sha256Blocks(sha256 *[8]uint32, s []byte)
TEXT ·sha256Blocks(SB), NOSPLIT, $0-32
	MOVQ    sha256+0(FP), R8
	VMOVDQU (R8), X1
	VMOVDQU 16(R8), X2
	PSHUFD  $0xb1, X1, X1
	PSHUFD  $0x1b, X2, X2
	VMOVDQA X1, X7
	PALIGNR $8, X2, X1
	PBLENDW $0xf0, X7, X2
	VMOVDQU ·bigEndian(SB), X8

	MOVQ s_base+8(FP), R14
	MOVQ s_len+16(FP), DI
	ADDQ R14, DI

loop:
	VMOVDQA X1, X9
	VMOVDQA X2, X10
	LOAD(0, X3)
	ROUNDS(0, X3)
	LOAD(1, X4)
	ROUNDS(1, X4)
	SHA256MSG1 X4, X3
	LOAD(2, X5)
	ROUNDS(2, X5)
	SHA256MSG1 X5, X4
	LOAD(3, X6)
	ROUNDS(3, X6)
	EXTEND(X5, X6, X3)
	SHA256MSG1 X6, X5
	ROUNDS(4, X3)
	EXTEND(X6, X3, X4)
	SHA256MSG1 X3, X6
	ROUNDS(5, X4)
	EXTEND(X3, X4, X5)
	SHA256MSG1 X4, X3
	ROUNDS(6, X5)
	EXTEND(X4, X5, X6)
	SHA256MSG1 X5, X4
	ROUNDS(7, X6)
	EXTEND(X5, X6, X3)
	SHA256MSG1 X6, X5
	ROUNDS(8, X3)
	EXTEND(X6, X3, X4)
	SHA256MSG1 X3, X6
	ROUNDS(9, X4)
	EXTEND(X3, X4, X5)
	SHA256MSG1 X4, X3
	ROUNDS(10, X5)
	EXTEND(X4, X5, X6)
	SHA256MSG1 X5, X4
	ROUNDS(11, X6)
	EXTEND(X5, X6, X3)
	SHA256MSG1 X6, X5
	ROUNDS(12, X3)
	EXTEND(X6, X3, X4)
	SHA256MSG1 X3, X6
	ROUNDS(13, X4)
	EXTEND(X3, X4, X5)
	ROUNDS(14, X5)
	EXTEND(X4, X5, X6)
	ROUNDS(15, X6)

	PADDD X9, X1
	PADDD X10, X2
	ADDQ  $64, R14
	CMPQ  R14, DI
	JB    loop

	MOVQ    sha256+0(FP), R8
	PSHUFD  $0x1b, X1, X1
	PSHUFD  $0xb1, X2, X2
	VMOVDQA X1, X7
	PBLENDW $0xf0, X2, X1
	PALIGNR $8, X7, X2
	VMOVDQU X1, (R8)
	VMOVDQU X2, 16(R8)
	RET
