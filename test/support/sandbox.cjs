'use strict';
/**
 * For `node --require`: imitates the sandbox of a coding agent on macOS. LMDB gets no semaphores, and
 * the time and the id of the boot are hidden.
 */
const fs = require('node:fs');
const os = require('node:os');

const EPERM = 1;
const { dlopen } = process;
process.dlopen = (addon, file, ...rest) => {
  dlopen(addon, file, ...rest);
  if (!file.includes('@lmdb')) return;
  const { Env, lmdbError } = addon.exports;
  addon.exports.Env = class extends Env {
    open() {
      return lmdbError(EPERM);
    }
  };
};

function refuse() {
  throw Object.assign(new Error('operation not permitted'), { code: 'EPERM' });
}

const { readFileSync } = fs;
fs.readFileSync = (file, ...rest) =>
  String(file).endsWith('/boot_id') ? refuse() : readFileSync(file, ...rest);
os.uptime = refuse;
require('node:module').syncBuiltinESMExports();
