/**
 * Two people type into the same notes, on two devices that run `wn up` behind their home routers.
 * Each minute, processes are killed and the network fails. Afterwards, while the typing goes on,
 * each sentence so far must reach both devices: in its note exactly once, or else in a conflict.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Seeded } from '../../sim/random.js';
import type { Device } from '../../support/device.js';
import { rssOf } from '../../support/usage.js';
import { startServer } from '../support/privateDht.js';
import { TwoHomes, until } from '../support/twoHomes.js';
import { Editor, NOTES, type Sentence } from './editor.js';

const MINUTE_MS = 60_000;
/** After these minutes only the laptop's process is killed, so that the desk's can show a leak. */
const DESK_KILLED_MINUTES = 4;
/** The minutes in which a new process still compiles code and fills its caches. */
const WARM_UP_MINUTES = 5;
const GROWTH_MB_MAX = 15;
const RECOVERY_MS_MAX = 90_000;

/** Returns its figures. */
export async function runEditors(seed: number, minutes: number): Promise<string> {
  let figures = '';
  await TwoHomes.use({ routers: ['usual', 'usual'] }, async (homes) => {
    await homes.start();
    for (const [note, text] of Object.entries(NOTES)) homes.desk.write(note, text);
    await until('the notes', () => haveSameNotes(homes));
    figures = await new Typing(homes, new Seeded(seed)).run(minutes);
  });
  return figures;
}

class Typing {
  private readonly devices: readonly Device[];
  private readonly editors: readonly Editor[];
  /** Of the desk's process, after each minute in which it wasn't killed. */
  private readonly memoryMb: number[] = [];
  private readonly faults = { kills: 0, cuts: 0, addresses: 0 };

  constructor(
    private readonly homes: TwoHomes,
    private readonly random: Seeded,
  ) {
    this.devices = [homes.desk, homes.lap];
    this.editors = [
      new Editor('Ann', homes.desk.root, random.fork()),
      new Editor('Ben', homes.lap.root, random.fork()),
    ];
  }

  async run(minutes: number): Promise<string> {
    const done = new AbortController();
    const typing = Promise.all(this.editors.map((editor) => editor.work(done.signal)));
    const endMs = performance.now() + minutes * MINUTE_MS;
    const faults = async (): Promise<void> => {
      for (let minute = 1; performance.now() < endMs; minute++) await this.runMinute(minute);
    };
    await Promise.race([typing, faults()]).finally(() => done.abort());
    await typing;
    await this.untilAllArrived();
    await until('the same notes on both devices', () => haveSameNotes(this.homes));
    for (const device of this.devices) await device.json(['fsck']);
    this.assertFlatMemory();
    return `${this.figures()}\nmemory of the desk by minute, in MB: ${this.memoryMb.join(' ')}`;
  }

  private async runMinute(minute: number): Promise<void> {
    const sparesDesk = minute > DESK_KILLED_MINUTES;
    const whole = sleep(MINUTE_MS);
    await Promise.all([this.breakNetwork(), this.kill(1), sparesDesk || this.kill(0)]);
    await this.untilAllArrived();
    await whole;
    if (sparesDesk)
      this.memoryMb.push(Math.round(rssOf(this.homes.processes[0]!.child.pid!) / 1e6));
    console.log(`minute ${minute}: ${this.figures()}, desk ${this.memoryMb.at(-1) ?? '?'} MB`);
  }

  private async breakNetwork(): Promise<void> {
    const { homes, random, faults } = this;
    const home = random.pick(['a', 'b'] as const);
    const isLong = random.chance(0.2);
    await sleep(random.int(0, 10_000));
    homes.lab.setOnline(home, false);
    faults.cuts += 1;
    await sleep(isLong ? 40_000 : random.int(1_000, 15_000));
    if (random.chance(0.2)) {
      homes.lab.changeAddress(home);
      faults.addresses += 1;
    }
    homes.lab.setOnline(home, true);
  }

  /** Kills a device's process twice. It is idle most of the time, so the kill waits for work. */
  private async kill(index: number): Promise<void> {
    const { homes, random } = this;
    for (let count = 0; count < 2; count++) {
      await sleep(random.int(1_000, 15_000));
      const { child } = homes.processes[index]!;
      assert.equal(child.exitCode, null, 'wn up has ended by itself');
      const saves = this.sentences().length;
      while (this.sentences().length === saves) await sleep(1);
      await sleep(random.int(0, 40));
      child.kill('SIGKILL');
      await once(child, 'close');
      this.faults.kills += 1;
      await sleep(random.int(0, 3_000));
      const started = await startServer(this.devices[index]!, ['up', '--foreground']);
      homes.processes = homes.processes.with(index, started);
    }
  }

  private async untilAllArrived(): Promise<void> {
    const sentences = this.sentences();
    for (const endMs = performance.now() + RECOVERY_MS_MAX; ; await sleep(300)) {
      const wrong = this.devices.flatMap((device) => this.misplaced(device, sentences));
      if (wrong.length === 0) return;
      assert.ok(performance.now() < endMs, wrong.slice(0, 20).join('\n'));
    }
  }

  private misplaced(device: Device, sentences: readonly Sentence[]): readonly string[] {
    const notes = new Map(Object.keys(NOTES).map((note) => [note, read(device, note)]));
    const conflicts = this.conflicts();
    return sentences.flatMap(({ note, text, typedAt }) => {
      const count = notes.get(note)!.split(text).length - 1;
      if (count === 1 || (count === 0 && conflicts.includes(text))) return [];
      return `${device.name}: ${note} has "${text}" ${count} times (${typedAt.toISOString()})`;
    });
  }

  /** Without the entries that quote text which wn says is in the note. */
  private conflicts(): string {
    const entries = this.devices.flatMap((device) =>
      read(device, 'WN-CONFLICTS.md').split('\n## '),
    );
    return entries.filter((entry) => !entry.includes('This text is back')).join('');
  }

  /** Compares the lowest values, which don't depend on when the garbage was last collected. */
  private assertFlatMemory(): void {
    const warm = this.memoryMb.slice(WARM_UP_MINUTES);
    const growthMb = Math.min(...warm.slice(-5)) - Math.min(...warm.slice(0, 5));
    assert.ok(warm.length === 0 || growthMb <= GROWTH_MB_MAX, `MB: ${this.memoryMb.join(' ')}`);
  }

  private sentences(): readonly Sentence[] {
    return this.editors.flatMap(({ typed }) => typed);
  }

  private figures(): string {
    const { kills, cuts, addresses } = this.faults;
    const conflicts = this.conflicts();
    const sentences = this.sentences();
    const stale = this.editors.reduce((sum, { staleSaves }) => sum + staleSaves, 0);
    return [
      `${sentences.length} sentences`,
      `${sentences.filter(({ text }) => conflicts.includes(text)).length} in conflicts`,
      `${stale} saves over unseen changes`,
      `${kills} kills, ${cuts} cuts, ${addresses} new addresses`,
    ].join(', ');
  }
}

function haveSameNotes({ desk, lap }: TwoHomes): boolean {
  return Object.keys(NOTES).every((note) => read(desk, note) === read(lap, note));
}

/** A missing file reads as empty. */
function read({ root }: Device, name: string): string {
  try {
    return readFileSync(join(root, name), 'utf8');
  } catch {
    return '';
  }
}
