/**
 * Bytes as printable ASCII, for a comment in the standalone file. Five characters hold four bytes,
 * which makes the file 300 KB smaller than Base64 would. The digits are the 85 characters from `!`.
 */
const BASE = 85;
const FIRST_DIGIT = 0x21;

/** Adds zeros to fill the last four bytes. */
export function toBase85(bytes: Buffer): string {
  const words = Math.ceil(bytes.length / 4);
  const [padded, text] = [Buffer.concat([bytes], 4 * words), Buffer.alloc(5 * words)];
  for (let word = 0; word < words; word++) {
    let value = padded.readUInt32BE(4 * word);
    for (let place = 4; place >= 0; place--, value = Math.floor(value / BASE))
      text[5 * word + place] = FIRST_DIGIT + (value % BASE);
  }
  return text.toString('latin1');
}

/** Returns the first `length` bytes. A damaged text gives wrong bytes, not an error. */
export function fromBase85(text: Uint8Array, length: number): Buffer {
  const words = Math.ceil(length / 4);
  const bytes = Buffer.alloc(4 * words);
  for (let word = 0; word < words; word++) {
    let value = 0;
    for (let place = 0; place < 5; place++)
      value = value * BASE + (text[5 * word + place] ?? 0) - FIRST_DIGIT;
    bytes.writeUInt32BE(value >>> 0, 4 * word);
  }
  return bytes.subarray(0, length);
}
