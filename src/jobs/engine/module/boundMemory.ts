/**
 * Bounds the memory of a WebAssembly module by writing a maximum into it. V8's own flag would do
 * the same, but it makes V8 refuse our code cache, which doubles the time to start a module.
 */

/** The id of the WebAssembly section that declares a module's memory. */
const MEMORY = 5;
const HEAD_BYTES = 8;
/** The flag in a memory's limits which says that a maximum follows the minimum. */
const HAS_MAXIMUM = 1;

/**
 * Returns the module with its memory limited to `pagesMax`. Leaves a memory section that it doesn't
 * understand unchanged. Throws if the module's initial memory exceeds the limit.
 */
export function withMemoryLimit(module: Uint8Array, pagesMax: number): Uint8Array {
  for (let at = HEAD_BYTES; at < module.byteLength;) {
    const [length, from] = readLeb128(module, at + 1);
    if (module[at] !== MEMORY) {
      at = from + length;
      continue;
    }
    const [count, formAt] = readLeb128(module, from);
    const form = module[formAt] ?? 0;
    if (count !== 1 || form > HAS_MAXIMUM) return module;
    const [least, next] = readLeb128(module, formAt + 1);
    const most = form === HAS_MAXIMUM ? readLeb128(module, next)[0] : pagesMax;
    if (least > pagesMax) {
      throw new RangeError(`it needs more than ${pagesMax / 16} MiB of memory`);
    }
    const limits = [
      1,
      HAS_MAXIMUM,
      ...encodeLeb128(least),
      ...encodeLeb128(Math.min(most, pagesMax)),
    ];
    const section = [MEMORY, ...encodeLeb128(limits.length), ...limits];
    return Buffer.concat([
      module.subarray(0, at),
      Uint8Array.from(section),
      module.subarray(from + length),
    ]);
  }
  return module;
}

/** Reads an unsigned LEB128. Returns the position after it, too. */
function readLeb128(bytes: Uint8Array, from: number): readonly [value: number, next: number] {
  let value = 0;
  for (let at = from, scale = 1; ; at++, scale *= 128) {
    const byte = bytes[at] ?? 0;
    value += (byte & 127) * scale;
    if (byte < 128) return [value, at + 1];
  }
}

function encodeLeb128(value: number): readonly number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...encodeLeb128(Math.floor(value / 128))];
}
