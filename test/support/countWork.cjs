/**
 * With `node --require`, counts what a process reads, unpacks, syncs and starts. At its exit, writes
 * the counts into the folder `COUNTS`, under the name of its command.
 */
const childProcess = require('node:child_process');
const fs = require('node:fs');
const { basename, join } = require('node:path');
const zlib = require('node:zlib');

const counts = { readBytes: {}, unpackedBytes: 0, diskSyncs: 0, programs: [] };
const pathOfDescriptor = new Map();

function watch(module, names, note) {
  for (const name of names) {
    const real = module[name];
    module[name] = Object.assign((...args) => {
      const result = real(...args);
      note(result, ...args);
      return result;
    }, real);
  }
}

function noteRead(path, bytes) {
  if (path !== undefined) counts.readBytes[path] = (counts.readBytes[path] ?? 0) + bytes;
}

watch(fs, ['openSync'], (fd, path) => pathOfDescriptor.set(fd, String(path)));
watch(fs, ['closeSync'], (_, fd) => pathOfDescriptor.delete(fd));
watch(fs, ['readSync'], (bytes, fd) => noteRead(pathOfDescriptor.get(fd), bytes));
// With an encoding, Node.js reads without `readSync`.
watch(
  fs,
  ['readFileSync'],
  (text, path) => typeof text === 'string' && noteRead(path, text.length),
);
watch(fs, ['fsync', 'fsyncSync', 'fdatasync', 'fdatasyncSync'], () => (counts.diskSyncs += 1));
watch(zlib, ['inflateRawSync'], (result) => {
  counts.unpackedBytes += (ArrayBuffer.isView(result) ? result : result.buffer).byteLength;
});
watch(childProcess, ['spawn', 'spawnSync', 'execFile', 'execFileSync'], (_, program) =>
  counts.programs.push(basename(program)),
);

process.on('exit', () => {
  const file = join(process.env.COUNTS, process.argv.includes('serve') ? 'serve' : 'sync');
  fs.writeFileSync(`${file}.new`, JSON.stringify(counts));
  fs.renameSync(`${file}.new`, file);
});
