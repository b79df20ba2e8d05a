/** Strong commits of edits that an autosave or a sync may reach first. */
import assert from 'node:assert/strict';
import type { Answer } from '../../commands/machine.js';
import type { SimMachine } from '../world.js';
import type { Office } from './office.js';

const LOST_RACE = 14;
/** From a command that is typed at once to one that `wn up` and the schedule have overtaken. */
const GAPS_MS = [0, 0, 40, 200, 1_500];

export function dutyOf(owner: string): string {
  return `---\nowner: ${owner}\n---\nWater the plants.\n`;
}

function ownerOn(machine: SimMachine, path: string): string | undefined {
  return machine.has(path) ? /^owner: (.*)$/m.exec(machine.read(path))?.[1] : undefined;
}

/** The others can't reach the desk, which decides, through a synced folder. */
function votersFor(office: Office): readonly SimMachine[] {
  return office.way === 'synced folder' ? [office.desk] : office.members;
}

async function hesitate(office: Office, machine: SimMachine): Promise<void> {
  await office.pause(office.random.pick(GAPS_MS));
  if (office.features.has('schedule') && office.random.bool()) await office.sync(machine);
}

/** A value that the group has decided stays, whatever an ordinary commit writes later. */
async function checkDecided(office: Office, winner: SimMachine, path: string, owner: string) {
  const other = office.random.pick(office.members.filter((each) => each !== winner));
  await office.wn(winner, 'set', path, 'owner=overwritten');
  if (!(await office.sync(winner)) || !(await office.sync(other))) return;
  assert.equal(
    ownerOn(other, path),
    owner,
    `no effect: the strong commit of ${winner.name} exited with 0, but didn’t decide ${path}`,
  );
}

/** Two people change one field from the same value. Exactly one of their strong commits may succeed. */
export async function race(office: Office): Promise<void> {
  const { random } = office;
  const racers = random.shuffle(votersFor(office)).slice(0, 2);
  const path = random.bool() ? 'duty.md' : `duty-${office.story.length}.md`;
  if (racers.length < 2) return;
  if (path !== 'duty.md') racers[0]!.write(path, dutyOf('nobody'));
  for (const racer of racers) if (!(await office.sync(racer))) return;
  const shown = new Set(racers.map((racer) => ownerOn(racer, path)));
  assert.equal(shown.size, 1, `no effect: after their syncs, two copies differ in ${path}`);

  const owners = racers.map(() => office.oracle.newWord());
  racers.forEach((racer, index) => racer.write(path, dutyOf(owners[index]!)));
  office.tell(
    `${racers.map(({ name }) => name).join(' and ')} save ${owners.join(' and ')} in ${path}`,
  );
  const commands = [];
  for (const racer of racers) {
    await hesitate(office, racer);
    commands.push(office.start(racer, 'commit', '--strong', path));
    if (random.bool()) await office.wait(commands.at(-1)!);
  }
  const answers = [];
  for (const command of commands) answers.push(await office.wait(command));
  const exits = answers.map(({ exit }) => exit);
  assert.deepEqual(
    exits.toSorted(),
    [0, LOST_RACE],
    `no effect: two strong commits of one field exited with ${exits.join(' and ')}`,
  );

  const lost = exits.indexOf(LOST_RACE);
  const keeps = random.bool();
  await followHint(office, racers[lost]!, answers[lost]!, keeps ? 'keep yours' : 'take theirs');
  const last = keeps ? lost : 1 - lost;
  await checkDecided(office, racers[last]!, path, owners[last]!);
}

async function followHint(office: Office, loser: SimMachine, { failure }: Answer, choice: string) {
  const [, line] = new RegExp(`to ${choice}: wn ([^;]*)`).exec(failure?.hint ?? '') ?? [];
  assert.ok(line !== undefined, `the loser isn’t told how to ${choice}`);
  const { exit } = await office.wn(loser, ...line.split(' '));
  assert.equal(exit, 0, `the hint to ${choice} doesn’t work`);
  const [, then] = /; then: wn (.*)/.exec(failure?.hint ?? '') ?? [];
  if (then === undefined) return;
  const again = await office.wn(loser, ...then.split(' '));
  assert.equal(again.exit, 0, `the commit after the hint to ${choice} doesn’t work`);
}

/** As in the README: a person saves a new file, and commits it strongly. */
export async function decideNewFile(office: Office): Promise<void> {
  const machine = office.random.pick(votersFor(office));
  const [path, owner] = [`counters-${office.story.length}.md`, office.oracle.newWord()];
  machine.write(path, dutyOf(owner));
  office.tell(`${machine.name} saves ${owner} in ${path}`);
  await hesitate(office, machine);
  const { exit } = await office.wn(machine, 'commit', '--strong', path);
  if (exit === 0) await checkDecided(office, machine, path, owner);
}

export async function expectFalsely(office: Office, machine: SimMachine): Promise<void> {
  const expectation = `duty.md#owner=${office.oracle.newWord()}`;
  const { exit } = await office.wn(
    machine,
    'commit',
    '--strong',
    'duty.md',
    '--expect',
    expectation,
  );
  assert.notEqual(exit, 0, 'no effect: a strong commit with a false --expect exited with 0');
}
