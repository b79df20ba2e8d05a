'use strict';
/**
 * Loads the program from `dist/wn.cjs`. That file has a part for each module, which is read on the
 * module's first use together with its V8 code cache. So a command pays only for the modules that it
 * calls. A part may also hold other modules that are needed next (`scripts/writeProgram.ts`).
 *
 * The build's cache fits only a Node.js with the build's engine, without flags for V8. Otherwise,
 * commands fill a cache of the user's own. This file is CommonJS (see package.json beside it), because
 * Node's loader for ES modules takes ten milliseconds by itself.
 */
const fs = require('node:fs');
const path = require('node:path');
const vm = require('node:vm');

const DIST = path.join(__dirname, '..', 'dist');
const BUNDLE = path.join(DIST, 'wn.cjs');
/** Lets a warm process run the command, so that the program needn't be loaded (`src/client`). */
const CLIENT = path.join(DIST, 'client.cjs');
/** Without Node's count of its patches to V8, which grows in versions that can share a cache. */
const CACHE_NAME = `wn-${process.versions.v8.split('-')[0]}-${process.arch}.cache`;
const NOT_BUILT =
  'wn: this copy was never built, so install a release’s tag, or the file that this makes in a checkout: npm pack --ignore-scripts=false\n';
/** Hex digits of an offset in a packed file. */
const OFFSET_DIGITS = 7;
/** V8 begins a code cache with hashes of its version, its flags and its snapshot. */
const ENGINE_ID_BYTES = 20;
/** Each installation, Node.js and set of flags has its own cache, of a few megabytes. */
const USER_CACHES_MAX = 8;
const USER_CACHE_KEPT_MS = 30 * 24 * 3_600_000;

/**
 * V8's flags, each with its default and its values for a merge, for other long work such as an import,
 * for an endless command such as an anchor, and for any other process that stays for a while. The first
 * of those that applies counts.
 */
const FLAGS = [
  // The young heap would grow to 64 MB, and keep dead buffers for as long as that takes to fill.
  { name: 'semi-space-growth-factor', working: 1, endless: 1, staying: 1, usual: 2 },
  // V8 would collect a small old heap again and again, such as after every 12 MB of chunks.
  // The heap of a merge or of an endless command would grow to four times its live data.
  { name: 'heap-growing-percent', merging: 50, working: 300, endless: 50, usual: 0 },
];
/** The last major version that we have measured. V8 prints an error for a flag that it no longer has. */
const LAST_V8 = 14;
const STAYING_MS = 500;
/**
 * Node cuts small buffers out of shared blocks of 64 KiB, and each buffer keeps its whole block. A command
 * fills its caches at once, from few blocks. An endless one adds an entry now and then, each from another
 * block, so that a thousand hashes would take 64 MiB.
 */
const ENDLESS_POOL_BYTES = 2 * 1024;
const UNTUNED = { merging: false, working: false, endless: false, staying: false };
let tuning = UNTUNED;

function tune(changes) {
  if (Object.keys(changes).every((state) => changes[state] === tuning[state])) return;
  tuning = { ...tuning, ...changes };
  setFlags();
}

function setFlags() {
  if (Number.parseInt(process.versions.v8) > LAST_V8) return;
  for (const flag of FLAGS) {
    const state = Object.keys(tuning).find((each) => tuning[each] && each in flag) ?? 'usual';
    require('node:v8').setFlagsFromString(`--${flag.name}=${flag[state]}`);
  }
}

function tuneWhenNeeded() {
  setTimeout(() => {
    tune({ staying: true });
    pages.resize(0);
  }, STAYING_MS).unref();
  process.once('wn:long-work', () => tune({ working: true }));
  process.once('wn:endless', () => {
    tune({ endless: true });
    Buffer.poolSize = ENDLESS_POOL_BYTES;
  });
  process.on('wn:merging', (merging) => tune({ merging }));
  // V8 sets the growth factor back to 2 when it makes the heap of a thread.
  process.on('worker', (thread) =>
    thread.once('online', () => Object.values(tuning).includes(true) && setFlags()),
  );
}

/** A code cache fits only the flags under which it was made. */
function withDefaultFlags(work) {
  const before = tuning;
  tune(UNTUNED);
  try {
    return work();
  } finally {
    tune(before);
  }
}

/** Runs the command of this process. Never rejects: each failure becomes an exit code. */
async function run() {
  // npm packs the bare source if its scripts are turned off.
  if (!fs.existsSync(BUNDLE)) {
    fs.writeSync(2, NOT_BUILT);
    process.exitCode = 1;
    return;
  }
  const argv = process.argv.slice(2);
  const address = process.env.WN_KEEP_WARM === '0' ? undefined : attempt(warmAddressFile);
  const page = (text) => withProgram((program) => program.page(argv, text));
  const start = address === undefined ? {} : await require(CLIENT).runWarm(address, argv, page);
  if (start !== null) await withProgram((program) => program.main(argv, start));
}

/** The file that a warm process leaves in the device's home (`src/node/home.ts`), if there is one. */
function warmAddressFile() {
  const { WN_HOME: own, XDG_CONFIG_HOME: settings, HOME: user } = process.env;
  const usual = () => settings || path.join(user || require('node:os').homedir(), '.config');
  const file = path.join(own || path.join(usual(), 'wn'), 'up', 'commands.json');
  return fs.existsSync(file) ? file : undefined;
}

async function withProgram(use) {
  const bundle = new Bundle(BUNDLE, path.join(DIST, CACHE_NAME));
  const userCache = bundle.hasCache ? undefined : attempt(() => userCacheFile(bundle));
  if (userCache !== undefined) bundle.openCache(userCache);
  tuneWhenNeeded();
  await use(bundle.load(0));
  tune(UNTUNED);
  if (bundle.cacheMisses > 0 && userCache !== undefined) replaceCache(userCache, bundle);
}

/**
 * The bundle and its cache have one format. The first line is a comment with the offset of each part,
 * and of the file's end. The parts follow. A cache has the id of its engine as one more part.
 */
function pack(parts) {
  let end = '//\n'.length + OFFSET_DIGITS * (parts.length + 1);
  const offsets = [end, ...parts.map(({ length }) => (end += length))];
  const digits = offsets.map((offset) => offset.toString(16).padStart(OFFSET_DIGITS, '0'));
  return Buffer.concat([Buffer.from(`//${digits.join('')}\n`), ...parts]);
}

/**
 * Reused for all reads, because new pages of memory cost more than reading into them. A process that
 * stays gives them back after its start.
 */
const pages = new ArrayBuffer(0, { maxByteLength: 16 ** OFFSET_DIGITS });

/** Reads a file that `pack` made. It stays open, so an upgrade can't change a running program. */
class PackedFile {
  #fd;
  /** The digits of all offsets. */
  #offsets;

  constructor(file) {
    this.#fd = fs.openSync(file);
    const firstOffset = Number(
      `0x${this.#readRange('//'.length, OFFSET_DIGITS).toString('latin1')}`,
    );
    this.#offsets = this.#readRange('//'.length, firstOffset - '//\n'.length).toString('latin1');
  }

  close() {
    fs.closeSync(this.#fd);
  }

  stat() {
    return fs.fstatSync(this.#fd);
  }

  get length() {
    return this.#offsets.length / OFFSET_DIGITS - 1;
  }

  /** NaN if the file is damaged there. */
  #offset(index) {
    return Number(`0x${this.#offsets.slice(index * OFFSET_DIGITS, (index + 1) * OFFSET_DIGITS)}`);
  }

  /** The result is valid until the next read of any file. It is empty if the file lacks the part. */
  read(index) {
    const start = this.#offset(index);
    return this.#readRange(start, this.#offset(index + 1) - start);
  }

  #readRange(start, length) {
    if (!(length > 0)) return Buffer.alloc(0);
    if (length > pages.byteLength) pages.resize(length);
    const buffer = Buffer.from(pages, 0, length);
    return fs.readSync(this.#fd, buffer, 0, length, start) === length ? buffer : Buffer.alloc(0);
  }
}

class Bundle {
  /** The number of parts that had to be compiled from their source. */
  cacheMisses = 0;
  /** The arguments of `load`, in the order of their first use. */
  usedModules = [];
  /** Equal in all processes that can share a code cache. Finding that out by trying costs a compilation. */
  engineId = new vm.Script('').createCachedData().toString('hex', 0, ENGINE_ID_BYTES);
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
    if (cacheFile !== undefined) this.openCache(cacheFile);
  }

  /** Ignores a file that is missing, or that another engine made. That only costs time. */
  openCache(file) {
    const cache = attempt(() => new PackedFile(file));
    const madeBy = cache && attempt(() => cache.read(this.#sources.length).toString('latin1'));
    if (madeBy === this.engineId) this.#cache = cache;
    else cache?.close();
  }

  get hasCache() {
    return this.#cache !== undefined;
  }

  /** Differs for each installed build. V8 itself compares only the length of a source. */
  get buildId() {
    const { size, mtimeMs, ino } = this.#sources.stat();
    return [size, Math.round(mtimeMs), ino].map((part) => part.toString(36)).join('-');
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
    const source = this.#sources.read(index).toString('latin1');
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
    const parts = Array.from({ length: this.#sources.length }, part);
    return pack([...parts, Buffer.from(this.engineId)]);
  }
}

/**
 * The path of the user's cache, in the first folder that only this user can change, because whoever
 * writes the cache runs code as this user. Undefined if there is no such folder.
 */
function userCacheFile(bundle) {
  const name = (build) => `wn-${build}-${bundle.engineId}-${CACHE_NAME.slice('wn-'.length)}`;
  // The standalone file has unpacked this build into such a folder, and removes it when it is unused.
  const standalone = path.join(DIST, 'standalone');
  if (fs.existsSync(path.join(standalone, 'unpacked.txt')))
    return path.join(standalone, name('unpacked'));
  const { makePrivateFolder, unpackPlaces } = require(path.join(DIST, 'privatefolder.cjs'));
  // The user of a container often has no home folder, but a temporary one.
  for (const place of unpackPlaces(process.env)) {
    const folder = attempt(() => makePrivateFolder(place));
    if (folder === undefined) continue;
    const file = path.join(folder, name(bundle.buildId));
    // A read-only image may come with a filled cache.
    if (fs.existsSync(file) || attempt(() => fs.accessSync(folder, fs.constants.W_OK) ?? true))
      return file;
  }
  return undefined;
}

/** Returns undefined if `work` throws. No trouble with a cache may stop a command. */
function attempt(work) {
  try {
    return work();
  } catch {
    return undefined;
  }
}

/** Ignores failures, which only slow the next start. */
function replaceCache(file, bundle) {
  const temporary = `${file}.${process.pid}`;
  try {
    // Opened first, so that a read-only folder doesn't cost the making of a cache.
    const fd = fs.openSync(temporary, 'wx', 0o600);
    try {
      fs.writeFileSync(fd, bundle.createCache());
    } finally {
      fs.closeSync(fd);
    }
    bundle.close();
    fs.renameSync(temporary, file);
    removeOldCaches(path.dirname(file));
  } catch {
    attempt(() => fs.rmSync(temporary));
  }
}

/** Also removes what killed processes left. A cache that is still in use is then made once more. */
function removeOldCaches(folder) {
  const caches = fs
    .readdirSync(folder)
    .filter((name) => /\.cache(\.\d+)?$/.test(name))
    .map((name) => path.join(folder, name))
    .map((file) => ({ file, ageMs: Date.now() - fs.lstatSync(file).mtimeMs }))
    .sort((a, b) => a.ageMs - b.ageMs);
  for (const [index, { file, ageMs }] of caches.entries())
    if (index >= USER_CACHES_MAX || ageMs > USER_CACHE_KEPT_MS) fs.rmSync(file);
}

module.exports = { CACHE_NAME, Bundle, pack, run };
