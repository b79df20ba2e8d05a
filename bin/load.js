'use strict';
/**
 * Loads the program from `dist/wn.cjs`. That file has a part for each module, which is read on the
 * module's first use together with its V8 code cache. So a command pays only for the modules that it
 * calls. A part may also hold other modules that are needed next (`scripts/writeProgram.ts`).
 *
 * The build's cache fits only the build's version of Node.js. For another version, commands fill a
 * cache in the user's cache folder. This file is CommonJS (see package.json beside it), because
 * Node's loader for ES modules takes ten milliseconds by itself.
 */
const fs = require('node:fs');
const path = require('node:path');
const vm = require('node:vm');

const DIST = path.join(__dirname, '..', 'dist');
const BUNDLE = path.join(DIST, 'wn.cjs');
/** Named after the engine, because finding out that a cache doesn't fit costs a compilation. */
const CACHE_NAME = `wn-${process.versions.v8}-${process.arch}.cache`;
/** Hex digits of an offset in a packed file. */
const OFFSET_DIGITS = 7;

/**
 * V8's flags for a large commit, clone or join, each with its default. V8 would collect a small heap
 * again and again, while the command waits. And its optimiser would fill the second core with functions
 * that run too rarely to gain, while compression and disk syncs wait for that core. Flags differ
 * between versions, and these are measured for Node.js 20.
 */
const LONG_WORK_FLAGS = [
  ['--heap-growing-percent=300', '--heap-growing-percent=0'],
  ['--interrupt-budget=200000', '--interrupt-budget=67584'],
];
let isTuned = false;

function setTuned(value) {
  if (value === isTuned || !process.versions.v8.startsWith('11.3.')) return;
  isTuned = value;
  for (const [tuned, usual] of LONG_WORK_FLAGS)
    require('node:v8').setFlagsFromString(value ? tuned : usual);
}

/** A code cache fits only the flags under which it was made. */
function withDefaultFlags(work) {
  const wasTuned = isTuned;
  setTuned(false);
  try {
    return work();
  } finally {
    setTuned(wasTuned);
  }
}

/** Runs the command of this process. Never rejects: each failure becomes an exit code. */
async function run() {
  const builtCache = path.join(DIST, CACHE_NAME);
  const isBuilt = fs.existsSync(builtCache);
  const cacheFile = isBuilt ? builtCache : (unpackedCacheFile() ?? userCacheFile());
  const bundle = new Bundle(BUNDLE, cacheFile);
  process.once('wn:long-work', () => setTuned(true));
  await bundle.load(0).main(process.argv.slice(2));
  setTuned(false);
  if (bundle.cacheMisses > 0 && !isBuilt && cacheFile !== undefined)
    replaceCache(cacheFile, bundle);
}

/**
 * The bundle and its cache have one format. The first line is a comment with the offset of each part,
 * and of the file's end. The parts follow.
 */
function pack(parts) {
  let end = '//\n'.length + OFFSET_DIGITS * (parts.length + 1);
  const offsets = [end, ...parts.map(({ length }) => (end += length))];
  const digits = offsets.map((offset) => offset.toString(16).padStart(OFFSET_DIGITS, '0'));
  return Buffer.concat([Buffer.from(`//${digits.join('')}\n`), ...parts]);
}

/** Reused for all reads, because new pages of memory cost more than reading into them. */
let buffer = Buffer.allocUnsafeSlow(2 * 1024 * 1024);

/** Reads a file that `pack` made. It stays open, so an upgrade can't change a running program. */
class PackedFile {
  #fd;

  constructor(file) {
    this.#fd = fs.openSync(file);
  }

  close() {
    fs.closeSync(this.#fd);
  }

  get length() {
    return (this.#offset(0) - '//\n'.length) / OFFSET_DIGITS - 1;
  }

  /** NaN if the file is damaged there. */
  #offset(index) {
    const read = fs.readSync(this.#fd, buffer, 0, OFFSET_DIGITS, 2 + index * OFFSET_DIGITS);
    return Number(`0x${buffer.latin1Slice(0, read)}`);
  }

  /** The result is valid until the next read of any file. It is empty if the file lacks the part. */
  read(index) {
    const start = this.#offset(index);
    const length = this.#offset(index + 1) - start;
    if (!(length > 0)) return Buffer.alloc(0);
    if (length > buffer.length) buffer = Buffer.allocUnsafeSlow(length);
    const read = fs.readSync(this.#fd, buffer, 0, length, start);
    return buffer.subarray(0, read === length ? length : 0);
  }
}

class Bundle {
  /** The number of parts that had to be compiled from their source. */
  cacheMisses = 0;
  /** The arguments of `load`, in the order of their first use. */
  usedModules = [];
  #file;
  #folder;
  #sources;
  #cache;
  #scripts = [];
  /** The function that evaluates each module, by the module's index. */
  #definitions = new Map();
  #modules = new Map();

  constructor(file, cacheFile) {
    this.#file = file;
    this.#folder = path.dirname(file);
    this.#sources = new PackedFile(file);
    try {
      this.#cache = new PackedFile(cacheFile);
    } catch {
      // A missing cache only costs time.
    }
  }

  /** Returns the exports of the module with this index, or of one of Node's modules by name. */
  load = (id) => {
    let exports = this.#modules.get(id);
    if (exports === undefined) {
      this.usedModules.push(id);
      exports = typeof id === 'string' ? require(id) : this.#evaluate(id);
      this.#modules.set(id, exports);
    }
    return exports;
  };

  #evaluate(index) {
    if (!this.#definitions.has(index)) this.#compile(index).runInThisContext()(this.#definitions);
    // Without a prototype, V8 makes a hash table, instead of a new hidden class for each export.
    const module = { exports: { __proto__: null } };
    const evaluate = this.#definitions.get(index);
    evaluate(module.exports, module, require, this.#file, this.#folder, this.load);
    return module.exports;
  }

  /** Nothing can be loaded afterwards. Windows can't replace a file, or move its folder, before. */
  close() {
    this.#sources.close();
    this.#cache?.close();
  }

  #compile(index) {
    // The build writes plain ASCII. Decoding UTF-8 would cost `wn status` a twentieth more time.
    const source = this.#sources.read(index).latin1Slice();
    const cached = this.#cache?.read(index);
    // V8 refuses data of another version, of other flags, or for another length of the source.
    const cachedData = cached?.length > 0 ? cached : undefined;
    const script = withDefaultFlags(() => new vm.Script(source, { cachedData }));
    if (script.cachedDataRejected !== false) this.cacheMisses += 1;
    return (this.#scripts[index] = script);
  }

  /** Compiles the parts that no command has loaded, so that `createCache` includes them. */
  compileAll() {
    const { length } = this.#sources;
    for (let index = 0; index < length; index++) if (!this.#scripts[index]) this.#compile(index);
  }

  /** The cache that was read, plus the functions that this process has called. */
  createCache() {
    const part = (_, index) =>
      this.#scripts[index]?.createCachedData() ?? Buffer.from(this.#cache?.read(index) ?? []);
    return pack(Array.from({ length: this.#sources.length }, part));
  }
}

/** The standalone file has no cache. Its unpacked folder is private, and may be the only writable one. */
function unpackedCacheFile() {
  const folder = path.join(DIST, 'standalone');
  return fs.existsSync(path.join(folder, 'unpacked.txt'))
    ? path.join(folder, CACHE_NAME)
    : undefined;
}

/**
 * The path of the user's cache. Undefined if others can write to its folder, because they could then
 * run code as this user. The name identifies the build, since V8 compares only the source's length.
 */
function userCacheFile() {
  const { env } = process;
  const roots = [env.XDG_CACHE_HOME, env.LOCALAPPDATA, env.HOME && path.join(env.HOME, '.cache')];
  const root = roots.find((each) => each && path.isAbsolute(each));
  if (root === undefined) return undefined;
  const folder = path.join(root, 'wn');
  try {
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (!isPrivate(fs.lstatSync(folder))) return undefined;
    return path.join(folder, `${buildId()}-${CACHE_NAME}`);
  } catch {
    return undefined;
  }
}

function buildId() {
  const { size, mtimeMs, ino } = fs.statSync(BUNDLE);
  return [size, Math.round(mtimeMs), ino].map((part) => part.toString(36)).join('-');
}

/** Windows has no modes. There, access lists protect the folders of a user's profile. */
function isPrivate({ uid, mode }) {
  return process.getuid === undefined || (uid === process.getuid() && (mode & 0o022) === 0);
}

/** Also removes the user's caches of other builds. Ignores failures, which only slow the next start. */
function replaceCache(file, bundle) {
  const folder = path.dirname(file);
  const temporary = `${file}.${process.pid}`;
  try {
    fs.writeFileSync(temporary, bundle.createCache(), { flag: 'wx', mode: 0o600 });
    bundle.close();
    for (const name of fs.readdirSync(folder)) {
      if (name.endsWith('.cache') && !name.startsWith('wn-') && !name.startsWith(buildId()))
        fs.rmSync(path.join(folder, name));
    }
    fs.renameSync(temporary, file);
  } catch {
    fs.rmSync(temporary, { force: true });
  }
}

module.exports = { CACHE_NAME, Bundle, pack, run };
