'use strict';
/**
 * For `node --require`: imitates the sandbox of a coding agent on macOS, which hides the time and
 * the id of the boot.
 */
const fs = require('node:fs');
const os = require('node:os');

function refuse() {
  throw Object.assign(new Error('operation not permitted'), { code: 'EPERM' });
}

const { readFileSync } = fs;
fs.readFileSync = (file, ...rest) =>
  String(file).endsWith('/boot_id') ? refuse() : readFileSync(file, ...rest);
os.uptime = refuse;
require('node:module').syncBuiltinESMExports();
