// CRC-32 as S3 uses it. crypto.subtle has no CRC, and is missing on plain HTTP.

const table = new Int32Array(4 * 256);
for (let i = 0; i < 256; i++) {
  let c = i;
  for (let bit = 0; bit < 8; bit++) c = c & 1 ? 0xedb88320 ^ (c >>> 1) : c >>> 1;
  table[i] = c;
}
for (let i = 256; i < table.length; i++) table[i] = table[table[i - 256] & 255] ^ (table[i - 256] >>> 8);

// crc32 returns the checksum of a Uint8Array, continuing from the checksum of the bytes before it.
export function crc32(bytes, before = 0) {
  let c = ~before, i = 0;
  for (; i + 4 <= bytes.length; i += 4) {
    c ^= bytes[i] | bytes[i + 1] << 8 | bytes[i + 2] << 16 | bytes[i + 3] << 24;
    c = table[768 + (c & 255)] ^ table[512 + (c >>> 8 & 255)] ^ table[256 + (c >>> 16 & 255)] ^ table[c >>> 24];
  }
  for (; i < bytes.length; i++) c = table[(c ^ bytes[i]) & 255] ^ (c >>> 8);
  return ~c >>> 0;
}

// crc32Header returns a checksum in the form of x-amz-checksum-crc32.
export const crc32Header = crc => btoa(String.fromCharCode(crc >>> 24, crc >>> 16 & 255, crc >>> 8 & 255, crc & 255));
