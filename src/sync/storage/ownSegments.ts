/**
 * A local cache of the encrypted segments that this copy uploaded last, and of the newest slots, so
 * that merging them needs no download. A segment that is missing here is fetched from the storage.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { orNull } from '../../core/errors.js';
import { STORED_SMALL_SEGMENT_BYTES } from '../../core/limits.js';
import type { CacheFile, NamedBytes } from '../../core/ports.js';
import { bytes, list, record, text } from '../../core/encoding/codec.js';

const SEGMENTS = list(
  'segments',
  record('segment', { name: text('name'), content: bytes('content') }),
);

export class OwnSegmentCache {
  private loaded: Promise<Map<string, Uint8Array>> | null = null;

  constructor(private readonly file: CacheFile) {}

  async get(name: string): Promise<Uint8Array | null> {
    return (await this.all()).get(name) ?? null;
  }

  /** Removes `spent` from the cache and adds `added`, except large segments, which never merge. */
  async replace(spent: readonly string[], added: readonly NamedBytes[]): Promise<void> {
    const all = await this.all();
    for (const name of spent) all.delete(name);
    for (const [name, bytes] of added) {
      if (bytes.byteLength < STORED_SMALL_SEGMENT_BYTES) all.set(name, bytes);
    }
    await this.file.save(encodeCanonical([...all]));
  }

  async names(): Promise<readonly string[]> {
    return [...(await this.all()).keys()];
  }

  private all(): Promise<Map<string, Uint8Array>> {
    this.loaded ??= this.file.load().then(decoded);
    return this.loaded;
  }
}

/** Empty if nothing can be read, as after a power cut. */
function decoded(bytes: Uint8Array | null): Map<string, Uint8Array> {
  const kept = orNull(() => SEGMENTS.decode(bytes && decodeCanonical(bytes, bytes.byteLength)));
  return new Map(kept?.map(({ name, content }) => [name, content]));
}
