/**
 * Protects chunks from the sweep while nothing refers to them yet. An ordinary commit needs no pin,
 * because it holds the writer lock from its first chunk to its signature. A strong commit releases
 * the lock in between.
 *
 *   pins/N.lock    held by the process that uses `pins/N`; the pins of an ended process don't count
 *   pins/N         record(CBOR reference)…
 */
import { decodeCanonical, encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import { encodeRecord, payloadsIn } from '../../core/model/frame.js';
import type { Path, Storage } from '../../core/ports.js';

const FOLDER = 'pins';
const LOCK_ENDING = '.lock';

interface PinFile {
  readonly path: Path;
  readonly unlock: () => void;
}

export class ChunkPins {
  private users = 0;
  /** Null until a blob is stored, so that other changes cost nothing. */
  private file: Promise<PinFile> | null = null;

  constructor(private readonly storage: Storage) {}

  /** Pins the blobs that this replica stores while `work` runs. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.users += 1;
    try {
      return await work();
    } finally {
      if (--this.users === 0 && this.file !== null) await this.release(this.file);
    }
  }

  /** Call this under the writer lock, with the reference of a blob that was just stored. */
  async add(reference: Canonical): Promise<void> {
    if (this.users === 0) return;
    const { path } = await (this.file ??= this.takeFreeFile());
    await this.storage.append(path, encodeRecord(encodeCanonical(reference)));
  }

  /** The references that running processes have pinned. Needs the writer lock. */
  async list(): Promise<readonly Canonical[]> {
    const pinned: Canonical[] = [];
    for (const path of await this.storage.list(FOLDER)) {
      if (path.endsWith(LOCK_ENDING)) continue;
      const unlock = await this.storage.lock(path + LOCK_ENDING);
      if (unlock !== null) await this.storage.remove(path).finally(unlock);
      for (const payload of payloadsIn(await this.storage.read(path)))
        pinned.push(decodeCanonical(payload));
    }
    return pinned;
  }

  private async takeFreeFile(): Promise<PinFile> {
    for (let number = 1; ; number++) {
      const path = `${FOLDER}/${number}`;
      const unlock = await this.storage.lock(path + LOCK_ENDING);
      if (unlock === null) continue;
      // A kill may have left half a record, which would hide the records after it.
      await this.storage.remove(path).catch((error: unknown) => {
        unlock();
        throw error;
      });
      return { path, unlock };
    }
  }

  /** Never fails, because the work is done. The next sweep removes the file. */
  private async release(file: Promise<PinFile>): Promise<void> {
    this.file = null;
    await file.then(({ unlock }) => unlock()).catch(() => undefined);
  }
}
