/** The systemd units for servers. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { ROOT } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { checkLine } from './line.js';

const FOLDER = join(ROOT, 'deploy/systemd');
const PROGRAM = '/usr/local/bin/wn';
/** On a scale to 100; a service without settings has 96. */
const EXPOSURE_MAX = 20;
const SANDBOX_UNIT = 'wn-sandbox-worker@.service';
/** The namespaces and mounts with which bubblewrap confines jobs count as exposure. */
const SANDBOX_EXPOSURE_MAX = 32;

const units = (): readonly string[] =>
  readdirSync(FOLDER).filter((name) => /\.(service|timer)$/.test(name));
const read = (name: string): string => readFileSync(join(FOLDER, name), 'utf8');

/** Units that readers of the manual write themselves, without the shell's lines around them. */
const inDocs = (): readonly string[] =>
  readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .flatMap((name) => readFileSync(join(ROOT, 'docs', name), 'utf8').split(/^```.*\n/m))
    .filter((block) => /^\[Service\]$/m.test(block))
    .map((block) => block.slice(block.indexOf('[Unit]')).replace(/^END\n/m, ''))
    .map((unit) => unit.replace('%h/.local/bin/wn', PROGRAM));

/**
 * Writes the units to a folder, templates with an instance, and with a program that exists here.
 */
function withUnits(work: (files: readonly string[]) => void): void {
  const folder = tempFolder();
  try {
    const files = units().map((name) => {
      const file = join(folder, name.replace('@', '@srv-notes'));
      writeFileSync(file, read(name).replaceAll(PROGRAM, process.execPath));
      return file;
    });
    work(files);
  } finally {
    removeFolder(folder);
  }
}

function analyse(args: readonly string[]): { status: number | null; said: string } {
  const { status, stdout, stderr } = spawnSync('systemd-analyze', args, { encoding: 'utf8' });
  return { status, said: status === 0 ? stderr : `${stdout}${stderr}` };
}

describe('deploy/systemd', () => {
  before(function () {
    if (spawnSync('systemd-analyze', ['--version']).error !== undefined) {
      skip(this, 'systemd-analyze is not installed');
    }
  });

  it('passes systemd-analyze verify', () => {
    withUnits((files) =>
      assert.deepEqual(analyse(['verify', '--man=no', ...files]), { status: 0, said: '' }),
    );
  });

  it('can be enabled, each unit by its name, as those in the manual can', () => {
    const folder = tempFolder();
    const enable = (unit: string, text: string): void => {
      const place = join(folder, unit, 'etc/systemd/system');
      mkdirSync(place, { recursive: true });
      writeFileSync(join(place, unit), text.replaceAll(PROGRAM, process.execPath));
      if (unit === 'wn-sync@.service') {
        writeFileSync(join(place, 'wn-sync@.timer'), read('wn-sync@.timer'));
      }
      const args = [`--root=${join(folder, unit)}`, 'enable', unit.replace('@', '@srv-notes')];
      const { stderr } = spawnSync('systemctl', args, { encoding: 'utf8' });
      assert.match(stderr, /^Created symlink /m, unit);
    };
    try {
      for (const unit of units()) enable(unit, read(unit));
      assert.notEqual(inDocs().length, 0);
      for (const [at, text] of inDocs().entries()) {
        const unit = `wn-documented-${at}.service`;
        enable(unit, text);
        const file = join(folder, unit, 'etc/systemd/system', unit);
        assert.deepEqual(analyse(['verify', '--man=no', file]), { status: 0, said: '' });
      }
    } finally {
      removeFolder(folder);
    }
  });

  it('would be refused with a misspelt setting', () => {
    const folder = tempFolder();
    try {
      const file = join(folder, 'wn-x.service');
      const text = read('wn-relay.service').replaceAll(PROGRAM, process.execPath);
      writeFileSync(file, text.replace('NoNewPrivileges', 'NoNewPrivilege'));
      assert.match(analyse(['verify', '--man=no', file]).said, /Unknown key/);
      writeFileSync(file, text.replace(/ExecStart=.*/, 'ExecStart=/nowhere/wn'));
      assert.notEqual(analyse(['verify', '--man=no', file]).said, '');
    } finally {
      removeFolder(folder);
    }
  });

  it('leaves little exposed, by systemd-analyze security', () => {
    withUnits((files) => {
      for (const file of files.filter((each) => each.endsWith('.service'))) {
        const { status, said } = analyse([
          'security',
          '--offline=yes',
          `--threshold=${file.includes('wn-sandbox-worker') ? SANDBOX_EXPOSURE_MAX : EXPOSURE_MAX}`,
          file,
        ]);
        assert.equal(status, 0, said);
      }
    });
  });
});

describe('the lines of deploy/systemd', () => {
  it('differ between the two workers only in what the sandbox needs', () => {
    const settings = (name: string) => read(name).match(/^(?!Description)\w+=.*/gm)!;
    const [plain, sandbox] = [settings('wn-worker@.service'), settings(SANDBOX_UNIT)];
    const start = plain.find((line) => line.startsWith('ExecStart='));
    const filter = 'SystemCallFilter=@system-service';
    assert.deepEqual(
      sandbox.filter((line) => !plain.includes(line)),
      [
        `${start} --sandbox`,
        `${filter} @mount landlock_create_ruleset landlock_add_rule landlock_restrict_self`,
      ],
    );
    assert.deepEqual(
      plain.filter((line) => !sandbox.includes(line)).map((line) => line.split('=')[0]),
      [
        ...['ExecStart', 'ProtectHostname', 'ProtectKernelLogs', 'ProtectKernelTunables'],
        ...['RestrictNamespaces', 'SystemCallFilter'],
      ],
    );
  });

  it('let wn change the mode of a setgid folder in a working directory', () => {
    const writers = units().filter((name) => /^ReadWritePaths=%f$/m.test(read(name)));
    assert.equal(writers.length, 3);
    // DynamicUser implies RestrictSUIDSGID.
    for (const name of writers)
      assert.doesNotMatch(read(name), /^(RestrictSUIDSGID|DynamicUser)=/m, name);
  });

  it('give the workers and their engine a user that no other unit has', () => {
    const services = units().filter((name) => name.endsWith('.service'));
    const byUser = Object.groupBy(services, (name) => /^User=(.*)$/m.exec(read(name))![1]!);
    assert.deepEqual(byUser['wn-worker'], [
      'wn-engine.service',
      SANDBOX_UNIT,
      'wn-worker@.service',
    ]);
  });

  it('are what wn takes, as a user that is made', async () => {
    const users = read('wn.sysusers');
    for (const name of units().filter((each) => each.endsWith('.service'))) {
      const [, line = ''] = new RegExp(`^ExecStart=${PROGRAM} (.*)$`, 'm').exec(read(name)) ?? [];
      await checkLine(line.split(' '));
      const user = /^User=(.*)$/m.exec(read(name))?.[1] ?? '';
      assert.match(users, new RegExp(`^u ${user} `, 'm'));
    }
  });
});
