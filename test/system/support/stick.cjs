/**
 * Makes everything below $STICK_ROOT behave as on a FAT disk under Linux, for a program started
 * with `--require` and this file. Files have a single mode, times have steps of two seconds, and
 * there are no links. Names that are invalid on FAT are refused. Doesn't make names
 * case-insensitive. $STICK_TYPE sets the disk's type in statfs(2), such as 0x6969 for NFS.
 */
'use strict';
const fs = require('node:fs');
const { resolve } = require('node:path');

const ROOT = `${process.env.STICK_ROOT}/`;
const STEP_MS = 2_000;

const isThere = (path) => typeof path === 'string' && `${resolve(path)}/`.startsWith(ROOT);
const pathOf = (fd) => fs.readlinkSync(`/proc/self/fd/${fd}`);
const refusal = (code, call, path) =>
  Object.assign(new Error(`${code}: ${call} '${path}'`), { code, path });

function asOnFat(stat) {
  if (stat === undefined || typeof stat.mode === 'bigint') return stat;
  const floor = (ms, step = STEP_MS) => ms - (ms % step);
  const fixed = { mode: (stat.mode & fs.constants.S_IFMT) | 0o755, mtimeMs: floor(stat.mtimeMs) };
  return Object.assign(Object.create(Object.getPrototypeOf(stat)), stat, fixed, {
    ctimeMs: fixed.mtimeMs,
  });
}

for (const name of ['statSync', 'lstatSync', 'fstatSync']) {
  const real = fs[name];
  fs[name] = (what, ...rest) => {
    const stat = real(what, ...rest);
    return isThere(name === 'fstatSync' ? pathOf(what) : what) ? asOnFat(stat) : stat;
  };
}
for (const name of ['linkSync', 'symlinkSync']) {
  const real = fs[name];
  fs[name] = (target, path, ...rest) => {
    if (isThere(path)) throw refusal('EPERM', name, path);
    return real(target, path, ...rest);
  };
}
for (const name of ['openSync', 'mkdirSync', 'renameSync']) {
  const real = fs[name];
  fs[name] = (...args) => {
    const path = name === 'renameSync' ? args[1] : args[0];
    if (isThere(path) && /["*<>?|:\\]/.test(resolve(path).slice(ROOT.length))) {
      throw refusal('EINVAL', name, path);
    }
    return real(...args);
  };
}
const { chmodSync, fchmodSync, statfsSync } = fs;
fs.statfsSync = (path, ...rest) => {
  const found = statfsSync(path, ...rest);
  const type = process.env.STICK_TYPE;
  if (type !== undefined && isThere(path)) found.type = Number(type);
  return found;
};
fs.chmodSync = (path, mode) => (isThere(path) ? undefined : chmodSync(path, mode));
fs.fchmodSync = (fd, mode) => (isThere(pathOf(fd)) ? undefined : fchmodSync(fd, mode));
require('node:module').syncBuiltinESMExports();
