/**
 * The script that installs the standalone file on a host. `node -` reads it from standard input, so
 * a transfer that stops early is a syntax error and changes nothing.
 */
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { LAUNCHER_SCRIPT, UPLOAD_FOLDER } from './hostLauncher.js';

/**
 * Replaces each file by a rename, so that running and starting processes see a whole program. The
 * new program must have its checksum on the disk, and must start there, before it replaces the old one.
 */
const INSTALL = `
const fs = require('fs'), { join } = require('path');
const folder = join(require('os').homedir(), given.folder), written = [];
const write = (name, bytes) => {
  const file = join(folder, 'new-' + require('crypto').randomUUID() + '-' + name);
  const fd = fs.openSync(file, 'wx', 0o700);
  written.push(file);
  fs.writeFileSync(fd, bytes);
  fs.fsyncSync(fd);
  fs.closeSync(fd);
  return file;
};
let answer;
try {
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (fs.statSync(folder).uid !== process.geteuid()) throw new Error(folder + ' belongs to another user');
  fs.chmodSync(folder, 0o700);
  if (fs.statSync(folder).mode & 0o022) throw new Error('other users can write to ' + folder);
  const program = write('wn.cjs', require('zlib').gunzipSync(Buffer.from(given.program, 'base64')));
  if (require('crypto').createHash('sha256').update(fs.readFileSync(program)).digest('hex') !== given.sha256)
    throw new Error('the file arrived damaged');
  const run = require('child_process').spawnSync(process.execPath, [program, '--version'], { encoding: 'utf8' });
  if (run.status !== 0) throw new Error('the program does not start: ' + String(run.stderr).trim().slice(0, 500));
  fs.renameSync(write('wn', given.launcher), join(folder, 'wn'));
  fs.renameSync(program, join(folder, 'wn.cjs'));
  answer = { ok: true, result: { path: join(folder, 'wn') } };
} catch (error) {
  for (const file of written) fs.rmSync(file, { force: true });
  const hint = 'nothing was changed; fix this there, then repeat the command' + (['EROFS', 'EACCES'].includes(error.code)
    ? '; or install wn outside the home folder there, and name it: --serve-command /path/to/wn' : '');
  answer = { ok: false, error: { code: 'failed', message: 'the installation failed: ' + error.message, hint } };
}
console.log(JSON.stringify(answer));
`;

/** The script prints a JSON document as a command of `wn` does, with the result `{path}`. */
export function uploadScript(program: Uint8Array): string {
  const given = {
    folder: UPLOAD_FOLDER,
    launcher: `#!/bin/sh\nset -- wn "$@"\n${LAUNCHER_SCRIPT}\n`,
    sha256: createHash('sha256').update(program).digest('hex'),
    program: gzipSync(program).toString('base64'),
  };
  return `((given) => {${INSTALL}})(${JSON.stringify(given)});\n`;
}
