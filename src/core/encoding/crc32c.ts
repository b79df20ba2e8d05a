/** CRC-32C (RFC 3720, appendix B.4). */

/** Remainders of all 4-bit values for Castagnoli's polynomial, reflected: 0x82f63b78. */
const OF_NIBBLE = Uint32Array.of(
  ...[0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1, 0x417b1dbc, 0x5125dad3, 0x61c69362],
  ...[0x7198540d, 0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9, 0xc38d26c4, 0xd3d3e1ab],
  ...[0xe330a81a, 0xf36e6f75],
);

/**
 * Eight lookup tables in a row, for eight bytes at a time. V8 is twice as fast with one constant
 * array as with eight, and faster with signed numbers.
 */
const TABLES = new Int32Array(8 * 256);
/** Filling one entry of the tables costs as much as one byte without them. */
let bytesBeforeTables = TABLES.length;

export function crc32c(bytes: Uint8Array): number {
  if (bytes.length < bytesBeforeTables) {
    bytesBeforeTables -= bytes.length;
    return (bytes.reduce(withByte, 0xffffffff) ^ 0xffffffff) >>> 0;
  }
  if (bytesBeforeTables > 0) fillTables();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const end = bytes.length - (bytes.length % 8);
  let crc = -1;
  for (let at = 0; at < end; at += STRETCH_BYTES)
    crc = withWords(crc, view, at, Math.min(end, at + STRETCH_BYTES));
  for (let at = end; at < bytes.length; at++) crc = (crc >>> 8) ^ TABLES[(crc ^ bytes[at]!) & 255]!;
  return ~crc >>> 0;
}

/** V8 optimises a function that is called often sooner, and better, than one long loop. */
const STRETCH_BYTES = 1_024;

function withWords(start: number, view: DataView, from: number, to: number): number {
  let crc = start;
  for (let at = from; at < to; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc =
      TABLES[high >>> 24]! ^
      TABLES[0x100 + ((high >>> 16) & 255)]! ^
      TABLES[0x200 + ((high >>> 8) & 255)]! ^
      TABLES[0x300 + (high & 255)]! ^
      TABLES[0x400 + (low >>> 24)]! ^
      TABLES[0x500 + ((low >>> 16) & 255)]! ^
      TABLES[0x600 + ((low >>> 8) & 255)]! ^
      TABLES[0x700 + (low & 255)]!;
  }
  return crc;
}

function withByte(crc: number, byte: number): number {
  const half = (crc >>> 4) ^ OF_NIBBLE[(crc ^ byte) & 15]!;
  return (half >>> 4) ^ OF_NIBBLE[(half ^ (byte >>> 4)) & 15]!;
}

function fillTables(): void {
  for (let at = 0; at < TABLES.length; at++)
    TABLES[at] = at < 256 ? withByte(0, at) : withByte(TABLES[at - 256]!, 0);
  bytesBeforeTables = 0;
}
