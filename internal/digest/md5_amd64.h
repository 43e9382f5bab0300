// MD5 expands to the 64 steps of one block (RFC 1321). FOUR gets the round's function, the number of the first of four
// steps, and their words, constants and shifts. BETWEEN gets the name of a sixteenth of a SHA-256 block.
#define MD5(FOUR, BETWEEN) \
	FOUR(F, 0, 0, 1, 2, 3, 0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 7, 12, 17, 22); BETWEEN(SHA0); \
	FOUR(F, 4, 4, 5, 6, 7, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501, 7, 12, 17, 22); BETWEEN(SHA1); \
	FOUR(F, 8, 8, 9, 10, 11, 0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 7, 12, 17, 22); BETWEEN(SHA2); \
	FOUR(F, 12, 12, 13, 14, 15, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821, 7, 12, 17, 22); BETWEEN(SHA3); \
	FOUR(G, 16, 1, 6, 11, 0, 0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 5, 9, 14, 20); BETWEEN(SHA4); \
	FOUR(G, 20, 5, 10, 15, 4, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8, 5, 9, 14, 20); BETWEEN(SHA5); \
	FOUR(G, 24, 9, 14, 3, 8, 0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 5, 9, 14, 20); BETWEEN(SHA6); \
	FOUR(G, 28, 13, 2, 7, 12, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a, 5, 9, 14, 20); BETWEEN(SHA7); \
	FOUR(H, 32, 5, 8, 11, 14, 0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 4, 11, 16, 23); BETWEEN(SHA8); \
	FOUR(H, 36, 1, 4, 7, 10, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70, 4, 11, 16, 23); BETWEEN(SHA9); \
	FOUR(H, 40, 13, 0, 3, 6, 0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 4, 11, 16, 23); BETWEEN(SHA10); \
	FOUR(H, 44, 9, 12, 15, 2, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665, 4, 11, 16, 23); BETWEEN(SHA11); \
	FOUR(I, 48, 0, 7, 14, 5, 0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 6, 10, 15, 21); BETWEEN(SHA12); \
	FOUR(I, 52, 12, 3, 10, 1, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1, 6, 10, 15, 21); BETWEEN(SHA13); \
	FOUR(I, 56, 8, 15, 6, 13, 0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 6, 10, 15, 21); BETWEEN(SHA14); \
	FOUR(I, 60, 4, 11, 2, 9, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391, 6, 10, 15, 21); BETWEEN(SHA15)

#define NO_SHA(sixteenth)
