/**
 * Builds `deploy/nix` in Nix's sandbox and a store of its own, and runs the result. This machine's
 * Node.js stands in for that of nixpkgs. All packages but one come from npm's cache; a registry on
 * loopback serves the last one, so that the download is tried, too.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '../../../support/anchor.js';
import { copyNode } from '../copyNode.js';
import { runEveryKindOfJob } from './everyKind.js';
import { DEPLOY, withSite, type Site } from './site.js';

const REGISTRY_PORT = 4873;
const DOWNLOADED = 'uqr';

interface Tarball {
  readonly name: string;
  readonly package: string;
  readonly outputHash: string;
}

export function runNixPackage(): Promise<string> {
  const programs = { 'nix-build': "Debian's nix-bin", busybox: "Debian's busybox-static" };
  return withSite(programs, async (site) => {
    const at = (name: string): string => join(site.folder, name);
    const settings = [
      ...[
        'substitute = false',
        'substituters =',
        'build-users-group =',
        'sandbox-fallback = false',
      ],
      'sandbox = true',
      // The libraries of this machine's Node.js.
      'sandbox-paths = /lib /lib64? /usr/lib',
    ];
    const env = {
      ...{ NIX_STORE_DIR: at('store'), NIX_STATE_DIR: at('state'), NIX_LOG_DIR: at('logs') },
      NIX_CONFIG: settings.join('\n'),
      npm_config_registry: `http://127.0.0.1:${REGISTRY_PORT}`,
    };
    const nix = async (...words: string[]): Promise<string> =>
      (await site.run(words, env)).stdout.trim();
    const nodejs = await nix('nix-store', '--add', copyNodeWithNpm(at('nodejs')));
    const wn = `import ${join(DEPLOY, 'nix')} { nodejs = builtins.storePath "${nodejs}"; }`;

    const list = `map (each: { inherit (each) name package outputHash; }) (builtins.attrValues (${wn}).tarballs)`;
    const listed = await nix('nix-instantiate', '--eval', '--strict', '--json', '--expr', list);
    const tarballs = JSON.parse(listed) as readonly Tarball[];
    const files = copyFromNpmCache(tarballs, at('tarballs'));
    const downloaded = tarballs.findIndex((each) => each.package.startsWith(`${DOWNLOADED}@`));
    await nix('nix-store', '--add-fixed', 'sha512', ...files.toSpliced(downloaded, 1));
    await startRegistry(site, tarballs[downloaded]!, files[downloaded]!);

    const result = await nix('nix-build', '--no-out-link', '--expr', wn);
    const closure = await nix('nix-store', '--query', '--requisites', result);
    assert.deepEqual(closure.split('\n').sort(), [nodejs, result].sort());
    const run = (...words: string[]) => site.run([join(result, 'bin/wn'), ...words]);
    const printed = await runEveryKindOfJob(site, 'readlink /proc/$PPID/exe', async () => {
      await run('join', site.ticket, 'work');
      await run('-C', 'work', 'worker', '--idle-exit', '5s');
    });
    assert.equal(printed, `${nodejs}/bin/node\n`);
    return `${await nix('nix-build', '--version')} built wn from ${tarballs.length} packages, and its worker ran three jobs`;
  });
}

/** Lays Node.js and npm out as nixpkgs does. */
function copyNodeWithNpm(folder: string): string {
  const npm = fs.realpathSync(join(dirname(process.execPath), 'npm'));
  copyNode(folder);
  const options = { recursive: true, dereference: true };
  fs.cpSync(join(npm, '../..'), join(folder, 'lib/node_modules/npm'), options);
  fs.symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(folder, 'bin/npm'));
  return folder;
}

/** Returns the path of each copy. Has npm download the packages that its cache lacks. */
function copyFromNpmCache(tarballs: readonly Tarball[], folder: string): readonly string[] {
  const cache = execFileSync('npm', ['config', 'get', 'cache'], { encoding: 'utf8' }).trim();
  const cached = ({ outputHash }: Tarball): string => {
    const hex = Buffer.from(outputHash.replace('sha512-', ''), 'base64').toString('hex');
    return join(
      cache,
      '_cacache/content-v2/sha512',
      hex.slice(0, 2),
      hex.slice(2, 4),
      hex.slice(4),
    );
  };
  const missing = tarballs.filter((each) => !fs.existsSync(cached(each)));
  if (missing.length > 0) {
    execFileSync('npm', ['cache', 'add', ...missing.map((each) => each.package)]);
  }
  return tarballs.map((each, index) => {
    const file = join(folder, `${index}`, each.name);
    fs.cpSync(cached(each), file);
    return file;
  });
}

async function startRegistry(site: Site, { package: name }: Tarball, file: string): Promise<void> {
  const folder = join(site.folder, 'registry');
  const version = name.slice(DOWNLOADED.length + 1);
  const url = `http://127.0.0.1:${REGISTRY_PORT}/package.tgz`;
  const versions = { [version]: { name: DOWNLOADED, version, dist: { tarball: url } } };
  fs.cpSync(file, join(folder, 'package.tgz'));
  fs.writeFileSync(join(folder, DOWNLOADED), JSON.stringify({ name: DOWNLOADED, versions }));
  site.start('registry', [
    'busybox',
    'httpd',
    '-f',
    '-p',
    `127.0.0.1:${REGISTRY_PORT}`,
    '-h',
    folder,
  ]);
  const download = ['busybox', 'wget', '-q', '-O', '/dev/null', url];
  await eventually('the registry', () => site.run(download).catch(() => null));
}
