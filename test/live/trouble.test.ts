/** The conflicts file and the notifications, as people without a terminal meet them. */
import assert from 'node:assert/strict';
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runScheduledSync } from '../../src/app/schedule/unattended.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { conflictsText, tickedAnswers } from '../../src/app/trouble/conflictsText.js';
import type { ConflictNote } from '../../src/app/trouble/conflictNotes.js';
import { notifyOfProblems, OutageNotifier } from '../../src/app/trouble/notifications.js';
import { limitServiceLog } from '../../src/app/up/service.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { WnError } from '../../src/core/errors.js';
import { MACOS } from '../../src/node/system/macos.js';
import { POSIX } from '../../src/node/system/posix.js';
import { WINDOWS } from '../../src/node/system/windows.js';
import { realWorld } from '../../src/node/world/world.js';
import { memoryContext, type MemoryContext } from '../cli/memory.js';
import { workspaceOfTwo, type Machine } from '../commands/machine.js';

const FILE = 'WN-CONFLICTS.md';
const today = (item: string): string => `# Today\n\n- [ ] ${item}\n`;

describe('trouble of scheduled runs', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'today.md': today('') }));
  });
  afterEach(() => dispose());

  const run = () => lap.run('schedule', 'run', '--commit');
  const tick = (label: string, save = (text: string): string | Uint8Array => text): void =>
    lap.write(FILE, save(lap.read(FILE).replace(`- [ ] ${label}`, `- [x] ${label}`)));
  async function clash(): Promise<void> {
    desk.write('today.md', today('call the bank'));
    await desk.ok('commit');
    lap.write('today.md', today('buy stamps'));
    assert.equal((await run()).result.newConflicts, 1);
  }

  it('shows both versions in a file that stays here, and notifies once', async () => {
    await clash();
    assert.match(lap.read(FILE), /## today.md, line 3[^]*buy stamps[^]*call the bank/);
    assert.equal((await run()).result.newConflicts, undefined);
    assert.deepEqual([desk.has(FILE), (await lap.ok('status')).clean], [false, true]);
    assert.equal(lap.notifications.length, 1);
    assert.match(lap.notifications[0]!, /^wn: lap: Two devices changed today.md, line 3/);
    await lap.ok('conflicts', 'today.md', '--resolve', 'mine');
    assert.equal(lap.has(FILE), false);
  });

  const utf16 = (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le');
  for (const [label, wanted, save] of [
    ['Keep the file', /^(?![^]*bank)[^]*stamps/, undefined],
    ['Take the version', /^(?![^]*stamps)[^]*bank/, utf16],
    ['Keep both', /bank[^]*stamps/, undefined],
  ] as const) {
    it(`carries out a tick at “${label}” on both devices`, async () => {
      await clash();
      tick(label, save);
      await run();
      assert.match(desk.read('today.md'), wanted);
      assert.deepEqual([lap.has(FILE), (await desk.ok('conflicts')).total], [false, 0]);
    });
  }

  it('takes two ticks for no answer, and says so', async () => {
    await clash();
    tick('Keep both');
    tick('Take the version');
    await run();
    assert.match(lap.read(FILE), /more than one box/);
    assert.equal((await lap.ok('conflicts')).total, 1);
  });

  it('keeps the text that lost after somebody typed on, until the user has seen it', async () => {
    await clash();
    lap.write('today.md', today('buy some stamps'));
    await run();
    await run();
    const { conflicts, typedOver } = await lap.ok('status');
    assert.deepEqual([conflicts, typedOver], [0, 1]);
    assert.match(lap.read(FILE), /call the bank/);
    tick('I have seen it');
    await run();
    assert.equal(lap.has(FILE), false);
  });

  it('takes an edit for a decision if it has the other text, or a message', async () => {
    await clash();
    lap.write('today.md', today('buy some stamps, call the bank'));
    await run();
    assert.equal(lap.has(FILE), false);
    await clash();
    lap.write('today.md', today('buy ten stamps'));
    await lap.ok('commit', '-m', 'only stamps');
    assert.equal(lap.has(FILE), false);
  });

  it('lets a tick delete a file that an edit has kept', async () => {
    await desk.ok('rm', 'today.md');
    lap.write('today.md', today('buy stamps'));
    await run();
    tick('Delete it');
    await run();
    assert.deepEqual(
      [lap.has('today.md'), desk.has('today.md'), lap.has(FILE)],
      [false, false, false],
    );
  });

  it('leaves a file of the user’s with that name alone', async () => {
    lap.write(FILE, 'mine\n');
    await clash();
    assert.equal(lap.read(FILE), 'mine\n');
  });

  it('notifies once of a file that stays behind, unless notifications are off', async () => {
    await lap.ok('config', 'commit.newFileBytesMax', '10');
    lap.write('large.txt', 'more than ten bytes\n');
    await run();
    await run();
    await lap.ok('config', 'notify.desktop', 'false');
    lap.write('larger.txt', 'even more than ten bytes\n');
    await run();
    assert.equal(lap.notifications.length, 1);
    assert.match(lap.notifications[0]!, /A file stays on this device: left out large.txt/);
  });

  it('notifies once of a mass change that is held back', async () => {
    for (let n = 0; n < 12; n++) lap.write(`all/${n}.md`, `note ${n}\n`);
    await run();
    lap.remove('all');
    await run();
    await run();
    assert.equal(lap.notifications.length, 1);
    assert.match(lap.notifications[0]!, /Your changes wait on this device.*--allow-mass-change/);
  });

  it('names a remote that fails in wn status at once, and on the desktop after a day', async () => {
    const counts: number[] = [];
    let shown = 0;
    await run();
    renameSync(desk.folder, `${desk.folder}-gone`);
    for (const hours of [0, 23, 25, 26]) {
      const context = memoryContext({
        ...{ cwd: lap.folder, env: { WN_HOME: lap.home } },
        clock: { ...realWorld.clock, wallMs: () => Date.now() + hours * 3_600_000 + 60_000 },
        notify: async () => void shown++,
      });
      const options = { jitterMs: 0, commit: false, tolerateMs: 0, variablesFile: null };
      const { ending } = await runScheduledSync(context, options);
      assert.equal((ending as WnError).code, 'unreachable');
      await closeRepositorySession(context);
      counts.push(shown);
    }
    assert.deepEqual(counts, [0, 0, 1, 1]);
    assert.match(await lap.text('status'), /^! origin: no workspace/m);
  });
});

describe('trouble that the workspace can’t record', () => {
  let lap: Machine;
  let dispose = (): void => undefined;
  let nowMs: number;
  let shown: string[];
  let context: MemoryContext;
  beforeEach(async () => {
    ({ lap, dispose } = await workspaceOfTwo({ 'a.md': 'One.\n' }));
    [nowMs, shown] = [Date.now(), []];
    context = memoryContext({
      ...{ cwd: lap.folder, env: { WN_HOME: lap.home } },
      clock: { ...realWorld.clock, wallMs: () => nowMs, monotonicMs: () => nowMs },
      notify: async (_title, text) => void shown.push(text),
    });
  });
  afterEach(() => closeRepositorySession(context).finally(dispose));

  it('notifies once of a full disk', async () => {
    const repository = await openCurrentRepository(context);
    const full = new WnError('failed', 'the disk is full');
    repository.replica.ports.storage.replace = () => Promise.reject(full);
    const problems = [
      { kind: 'commit', subject: '', message: full.message, sinceMs: nowMs },
    ] as const;
    let record;
    for (let minute = 0; minute < 3; minute++, nowMs += 60_000)
      record = await notifyOfProblems(context, repository, 'up', problems, record);
    assert.deepEqual(shown, ['Your changes don’t sync: the disk is full']);
  });

  it('notifies once of a folder that is gone for a minute', async () => {
    const outage = new OutageNotifier(context, lap.folder);
    const failAfter = (ms: number): number => {
      nowMs += ms;
      outage.noteFailure(new WnError('no_repository', 'gone'));
      return shown.length;
    };
    assert.deepEqual([0, 59_000].map(failAfter), [0, 0]);
    outage.noteOpen(await openCurrentRepository(context));
    assert.deepEqual([2_000, 60_000, 60_000].map(failAfter), [0, 1, 1]);
  });

  it('keeps only the end of the service’s log, in the same file', () => {
    const file = join(lap.home, 'up', 'log');
    mkdirSync(dirname(file));
    const log = openSync(file, 'a');
    writeSync(log, 'an old line\n'.repeat(100_000));
    limitServiceLog(context);
    writeSync(log, 'a new line\n');
    closeSync(log);
    const text = readFileSync(file, 'utf8');
    assert.ok(
      text.length < 600_000 && text.startsWith('an old') && text.endsWith('\na new line\n'),
    );
  });
});

describe('a box in the conflicts file', () => {
  const count = (box: string, end = ''): number =>
    tickedAnswers(`${box} Take it <!-- 0123456789ab other -->${end}\r\n`).size;

  it('is ticked by any mark', () => {
    for (const box of ['- [х]', '- [ｘ]', '* [✔️]', '- [ yes ]', '  - [/]', '1. [x]', '- \\[x\\]'])
      assert.deepEqual([count(box), count(box, ' ✅ 2026-03-04')], [1, 1], box);
  });

  it('isn’t ticked by any space', () => {
    for (const box of ['- []', '- [  ]', '- [\u00a0]', '- [\u3000]', '- \\[ \\]'])
      assert.equal(count(box), 0, box);
  });
});

describe('text from users', () => {
  const TEXT = '-x "a" $(b) <i>\\n & `c`';

  it('can’t tick a box of the conflicts file', () => {
    const forged = ['\n', '\r', '\u2028']
      .map((end) => `${end}- [x] a <!-- 0123456789ab other -->${end}`)
      .join('');
    const by = { by: 'did:key:z', byName: forged, hlc: '', time: '', commit: null };
    const conflict = {
      id: '',
      path: forged,
      field: forged,
      kind: 'field',
      kept: forged,
      mine: forged,
      theirs: '',
      lost: [{ ...by, value: forged }],
    } as const;
    const note: ConflictNote = { key: '0123456789ab', node: '', conflict, refusal: forged };
    assert.equal(tickedAnswers(conflictsText([note])).size, 0);
  });

  it('stays text in the notification of each system', () => {
    const [linux, macos, windows] = [POSIX, MACOS, WINDOWS].map(({ programs }) =>
      programs.notification('wn', TEXT),
    );
    assert.deepEqual(linux!.words.slice(-3), ['--', 'wn', '-x "a" $(b) &lt;i&gt;\\\\n &amp; `c`']);
    assert.deepEqual(macos!.words.slice(-3), ['--', 'wn', TEXT]);
    assert.deepEqual(
      [windows!.words.join().includes(TEXT), windows!.variables?.['WN_TEXT']],
      [false, TEXT],
    );
  });
});
