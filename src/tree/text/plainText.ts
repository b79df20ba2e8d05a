/** Decodes a text in any encoding, to compare it with other versions. The result is never stored. */
import { BYTES_AS_CHARACTERS, decodeWith, encodingOf } from '../../core/text/encodings.js';

/** Without the BOM and the kind of line ends, which change no line's meaning. Null if it isn't text. */
export function plainTextOf(bytes: Uint8Array | null): string | null {
  const encoding = bytes && encodingOf(bytes);
  if (bytes === null || encoding === null) return null;
  const label = encoding === 'legacy' || encoding === 'ascii' ? BYTES_AS_CHARACTERS : encoding;
  return (
    decodeWith(label, bytes)
      ?.replace(/^\uFEFF/, '')
      .replace(/\r\n?/g, '\n') ?? null
  );
}
