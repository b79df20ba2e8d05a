/** Builds wn from its sources and the downloaded packages, without the network. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';

const { nodejs, out, src, tarballsPath } = process.env;
const env = { ...process.env, HOME: process.cwd(), PATH: `${nodejs}/bin` };
const node = (...args) => execFileSync(process.execPath, args, { env, stdio: 'inherit' });
const npm = (...args) =>
  node(`${nodejs}/bin/npm`, ...args, '--offline', '--ignore-scripts', '--no-audit', '--no-fund');
const readJson = (file) => JSON.parse(fs.readFileSync(file, 'utf8'));

fs.cpSync(src, 'wn', { recursive: true });
process.chdir('wn');
// Files from Nix's store are read-only.
for (const path of ['.', ...fs.readdirSync('.', { recursive: true })]) {
  fs.chmodSync(path, fs.statSync(path).mode | 0o200);
}

const lock = readJson('package-lock.json');
for (const [path, tarball] of Object.entries(readJson(tarballsPath))) {
  lock.packages[path].resolved = `file:${tarball}`;
}
fs.writeFileSync('package-lock.json', JSON.stringify(lock));
npm('ci');
node('--import', './scripts/typescript.mjs', 'scripts/build.ts');

// V8's code cache fits only the Node.js of this build.
const entry = fs.readFileSync('bin/wn.js', 'utf8');
fs.writeFileSync('bin/wn.js', entry.replace(/^#!.*/, `#!${nodejs}/bin/node`));

const home = join(out, 'lib/wn');
for (const path of ['package.json', 'LICENSE', 'NOTICE', 'bin', 'dist']) {
  fs.cpSync(path, join(home, path), { recursive: true, verbatimSymlinks: true });
}
fs.cpSync('man', join(out, 'share/man/man1'), { recursive: true });
fs.mkdirSync(join(out, 'bin'));
fs.symlinkSync(join(home, 'bin/wn.js'), join(out, 'bin/wn'));
