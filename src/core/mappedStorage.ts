/** A storage that keeps its files under other paths. */
import type { Path, Storage } from './ports.js';

/** Passes all calls on to `storage`, with the paths that `at` gives. */
export function mappedStorage(storage: Storage, at: (path: Path) => Path): Storage {
  return {
    read: (path, from, to) => storage.read(at(path), from, to),
    readSync: (path, from, to, buffer) => storage.readSync(at(path), from, to, buffer),
    crc32: (bytes, ofBytesBefore) => storage.crc32(bytes, ofBytesBefore),
    size: (path) => storage.size(at(path)),
    list: (prefix) => storage.list(at(prefix)),
    append: (path, bytes) => storage.append(at(path), bytes),
    appendAll: (writes) =>
      storage.appendAll(writes.map((write) => ({ ...write, path: at(write.path) }))),
    truncate: (path, length) => storage.truncate(at(path), length),
    replace: (path, bytes, lasting) => storage.replace(at(path), bytes, lasting),
    create: (path, bytes) => storage.create(at(path), bytes),
    remove: (path) => storage.remove(at(path)),
    lock: (path) => storage.lock(at(path)),
  };
}
