/** A device's key with a passphrase: setting it, and the terminal, command or file that gives it. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { contextAsDeviceOf, deviceKey } from '../../src/app/workspace/repository.js';
import { findRepository } from '../../src/app/workspace/location.js';
import { prepareCommand } from '../../src/cli/run.js';
import { memoryContext } from '../cli/memory.js';
import { lockKey } from '../support/lockKey.js';
import { type Machine, workspaceOfOne } from './machine.js';

describe('a key with a passphrase', () => {
  let desk: Machine;
  let dispose = (): void => undefined;
  let device: string;

  /** Runs a command at a terminal, where the user must be asked for exactly these answers. */
  async function typing(answers: string[], ...argv: string[]) {
    const secret = async (_context: unknown, text: string) => answers.shift() ?? assert.fail(text);
    const prompter = { ...memoryContext().prompter, secret };
    const context = desk.context({ interactive: true, prompter });
    const ending = await (await prepareCommand(argv, context)).command.run();
    await closeRepositorySession(context);
    assert.deepEqual(answers, [], 'unused answers');
    return {
      ...ending,
      result: ending.result as Record<string, unknown>,
      said: context.stderr.text,
    };
  }

  /** A key store. It notes each call in the file `calls`. */
  function storeCommand(script: string): string {
    const file = join(desk.root, 'store.cjs');
    const note = `require('fs').appendFileSync(${JSON.stringify(join(desk.root, 'calls'))}, '.');`;
    fs.writeFileSync(file, note + script);
    return `"${process.execPath}" "${file}"`;
  }
  const calls = (): string => fs.readFileSync(join(desk.root, 'calls'), 'utf8');
  const keyText = (): string => fs.readFileSync(join(desk.home, 'device_ed25519'), 'utf8');

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n' }));
    ({ device } = await desk.ok('id'));
    await lockKey(desk.home, 'sésame 1');
  });
  afterEach(() => dispose());

  it('stays the same key through a change, a removal and a new passphrase', async () => {
    const changed = await typing(['sésame 1', 'two', 'two'], 'id', '--passphrase');
    assert.equal(changed.result['passphrase'], 'changed');
    const removed = await typing(['sésame 1', 'two'], 'id', '--no-passphrase');
    assert.equal(removed.result['passphrase'], 'removed');
    assert.equal((await desk.ok('id', '--no-passphrase')).passphrase, 'none');
    assert.equal((await desk.ok('id')).device, device);
    const { result } = await typing(['sésame 2', 'sésame 2'], 'id', '--passphrase');
    assert.deepEqual([result['passphrase'], result['device']], ['set', device]);
    assert.match(
      String(result['warning']),
      /schedules can’t open the key yet.*key.passphraseCommand/,
    );
  });

  it('is unchanged after wrong, empty or unequal answers', async () => {
    const before = keyText();
    assert.equal((await typing(['a', '', 'c'], 'id', '--no-passphrase')).exit, 12);
    assert.equal((await typing(['sésame 1', ''], 'id', '--passphrase')).exit, 2);
    const { exit, failure } = await typing(['sésame 1', 'a', 'b'], 'id', '--passphrase');
    assert.equal(exit, 2);
    assert.equal(failure?.hint, 'nothing was changed; type the same passphrase at both questions');
    assert.equal(keyText(), before);
  });

  it('is asked for once by a command that signs, and not by one that reads', async () => {
    desk.write('a.md', '---\nbuild: 0\n---\n');
    for (const argv of [['status'], ['log'], ['diff'], ['show', 'a.md'], ['conflicts'], ['tag']])
      assert.equal((await typing([], ...argv)).exit, 0, argv[0]);
    assert.equal((await desk.run('commit', '-m', 'two')).failure?.code, 'denied');
    assert.equal((await typing(['sésame 1'], 'commit', '--strong', '-m', 'two')).exit, 0);
  });

  it('comes from the setting’s command, unless a variable names another source', async () => {
    await desk.ok(
      'config',
      'key.passphraseCommand',
      storeCommand(`console.log('sésame 1\\r\\nurl: x')`),
    );
    desk.write('a.md', '---\nbuild: 0\n---\n');
    await desk.ok('commit', '--strong', '-m', 'two');
    assert.equal(calls(), '.');
    desk.env['WN_PASSPHRASE_FILE'] = join(desk.root, 'none');
    assert.equal((await desk.run('id')).failure?.code, 'not_found');
    desk.env['WN_PASSPHRASE_COMMAND'] = storeCommand(`console.log('sésame 1')`);
    await desk.ok('id');
  });

  it('comes from a file in the encodings that editors and PowerShell save', async () => {
    const file = join(desk.root, 'pass.txt');
    const wide = Buffer.from('\ufeffsésame 1\r\n', 'utf16le');
    const narrow = [Buffer.from('\ufeffsésame 1\r\n'), Buffer.from('sésame 1\r\n', 'latin1')];
    for (const bytes of [wide, Buffer.from(wide).swap16(), ...narrow]) {
      fs.writeFileSync(file, bytes);
      const context = desk.context({ env: { WN_HOME: desk.home, WN_PASSPHRASE_FILE: file } });
      await assert.doesNotReject(deviceKey(context), bytes.toString('hex'));
    }
  });

  it('says why a command failed, without its output, and asks at a terminal instead', async () => {
    const cases = [
      [
        `console.log('hunter2'); console.error('locked'); process.exit(3)`,
        /exit code 3 \(locked\)/,
      ],
      ['', /prints nothing/],
      [`console.log('hunter2')`, /wrong passphrase/],
      [`console.log('x'.repeat(1e6))`, /prints too much/],
    ] as const;
    for (const [script, why] of cases) {
      desk.env['WN_PASSPHRASE_COMMAND'] = storeCommand(script);
      const { exit, failure } = await desk.run('id');
      assert.equal(exit, 12);
      assert.match(failure!.message, why);
      assert.doesNotMatch(failure!.message, /hunter2/);
    }
    desk.env['WN_PASSPHRASE_COMMAND'] = storeCommand('');
    assert.match((await typing(['sésame 1'], 'id')).said, /prints nothing/);
  });

  it('runs no command from the home that another repository names', async () => {
    await desk.ok('config', 'key.passphraseCommand', storeCommand(`console.log('sésame 1')`));
    const location = findRepository(desk.folder, {});
    const visitor = desk.context({ env: { WN_HOME: join(desk.root, 'visitor') } });
    await assert.rejects(deviceKey(contextAsDeviceOf(visitor, location)), /no passphrase/);
    assert.ok(!fs.existsSync(join(desk.root, 'calls')));
  });

  it('keeps wn up and wn schedule from starting if only this shell could open it', async () => {
    desk.env['SECRET'] = 'sésame 1';
    desk.env['WN_PASSPHRASE_COMMAND'] = storeCommand('console.log(process.env.SECRET ?? "")');
    Object.assign(desk.env, { WN_SERVICE: 'none', PATH: desk.root, HOME: desk.root });
    await desk.ok('id');
    for (const argv of [['up', '--listen', '127.0.0.1:0'], ['schedule']]) {
      const { failure } = await desk.run(...argv);
      assert.match(
        `${failure?.message}; ${failure?.hint}`,
        /^in the background.*nothing was set up/,
      );
    }
    assert.ok(!fs.existsSync(join(desk.home, 'schedules')));
  });

  it('makes the doctor warn of a passphrase file that others can read', async function () {
    const about = async (file: string, mode: number) => {
      fs.writeFileSync((desk.env['WN_PASSPHRASE_FILE'] = file), 'sésame 1\n');
      fs.chmodSync(file, mode);
      const { findings } = (await desk.run('doctor')).result;
      const { level, repair = '' } = findings.find(
        ({ check }: { check: string }) => check === 'key',
      );
      return `${level} ${repair}`;
    };
    assert.match(await about(join(desk.root, 'pass'), 0o600), /^ok/);
    assert.match(await about(join(desk.folder, 'pass'), 0o600), /^warning move it out/);
    if (process.platform !== 'win32')
      assert.match(await about(join(desk.root, 'pass'), 0o640), /^warning chmod 600 /);
  });
});
