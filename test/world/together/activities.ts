/** What people do in a run. To add an activity, give it a line in `activitiesOf`. */
import assert from 'node:assert/strict';
import { readdirSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { SimMachine } from '../world.js';
import type { Feature, Office } from './office.js';
import { filesOn, MEDIA } from './oracle.js';
import { decideNewFile, expectFalsely, race } from './strongCommits.js';

export const NOTES = ['a.md', 'notes/b.md', `${MEDIA}c.md`];
/** Enough files that `wn` holds their deletion back. */
export const ARCHIVE = Array.from({ length: 24 }, (_, index) => `archive/${index}.md`);
/** The ticket with which jobs join. */
export const JOB_TICKET = '../job.ticket';

type Activity = (office: Office, machine: SimMachine) => unknown;

const ACTIVITIES: readonly (readonly [weight: number, Activity, needs?: Feature])[] = [
  [5, saveNote],
  [2, (office, machine) => (saveNote(office, machine), office.wn(machine, 'commit', '-m', 'save'))],
  [4, (office, machine) => (saveNote(office, machine), office.sync(machine))],
  [1, (office, machine) => office.wn(machine, 'sync')],
  [1, (office, machine) => office.delete(machine, office.random.pick(NOTES))],
  [2, race],
  [1, decideNewFile],
  [1, expectFalsely],
  [1, runJob],
  [3, toggleLeftOut, 'left out'],
  [4, keepFilePrivate, 'ignore files'],
  [2, revokeDevice, 'revocations'],
];

/** Each activity that the run's features allow, as often as its weight says. */
export function activitiesOf({ features }: Office): readonly Activity[] {
  return ACTIVITIES.flatMap(([weight, activity, needs]) =>
    needs === undefined || features.has(needs) ? Array<Activity>(weight).fill(activity) : [],
  );
}

function saveNote(office: Office, machine: SimMachine): void {
  const path = office.random.pick(NOTES);
  if (!office.oracle.leavingOut.has(machine) || !path.startsWith(MEDIA)) office.save(machine, path);
}

export async function toggleLeftOut(office: Office, machine: SimMachine): Promise<void> {
  const { leavingOut } = office.oracle;
  if (machine === office.desk) return;
  const wasLeftOut = leavingOut.has(machine);
  // While the command runs, the folder may be there or not.
  leavingOut.add(machine);
  const { exit } = await office.wn(
    machine,
    'config',
    'receive.without',
    wasLeftOut ? '--unset' : MEDIA,
  );
  if (wasLeftOut === (exit === 0)) leavingOut.delete(machine);
}

/** One person keeps a file under a rule that another made, and then the other takes the rule away. */
async function keepFilePrivate(office: Office, author: SimMachine): Promise<void> {
  const { oracle, random } = office;
  const keeper = random.pick(office.members.filter((each) => each !== author));
  const parent = oracle.leavingOut.size === 0 && random.bool() ? MEDIA : '';
  const site = `${parent}site-${office.story.length}`;
  const rules = `${site}/${random.pick(['.gitignore', '.wnignore'])}`;
  const pattern = random.pick(['private/', '*.csv']);
  author.write(rules, `${pattern}\n`);
  office.save(author, `${site}/index.md`);
  await office.sync(author);
  await office.sync(keeper);
  if (!keeper.has(rules)) return;
  keeper.write(`${site}/private/pay.csv`, `${oracle.newSecret(keeper)}\n`);
  office.tell(`${keeper.name} saves a file that ${rules} names`);
  if (random.bool()) await office.sync(keeper);
  await random.pick<() => unknown>([
    () => office.delete(author, site),
    () => office.delete(author, rules),
    () => author.write(rules, '# Nothing is ignored.\n'),
    () => author.write(`${site}/.wnignore`, `!${pattern}\n`),
    () => office.wn(author, 'mv', site, `${site}-old`),
    () => office.wn(author, 'mv', rules, `${site}/rules.txt`),
    () => (oracle.deletes(author, site), office.wn(author, 'rm', site)),
  ])();
  await office.sync(author);
  if (random.bool()) await office.sync(keeper);
}

/** The device goes on working, and none of its commands may report that its work was accepted. */
async function revokeDevice(office: Office): Promise<void> {
  const { desk, members, revoked, oracle } = office;
  if (revoked.length > 0) return;
  const device = members.at(-1)!;
  oracle.revokes(desk, device);
  if ((await office.wn(desk, 'device', 'revoke', device.name)).exit !== 0) return;
  revoked.push(...members.splice(-1));
  assert.ok(await office.sync(desk), 'the desk can’t pass the revocation on');
  office.save(device, 'a.md');
  await office.sync(device);
}

/** Moves the largest file of a synced folder away, as if it hadn't arrived yet. Returns the way back. */
function withholdStorageFile({ world }: Office): () => void {
  const box = join(world.root, 'box');
  const files = readdirSync(box, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(box, name),
  );
  const sizeOf = (file: string): number => (statSync(file).isFile() ? statSync(file).size : 0);
  const largest = files.sort((a, b) => sizeOf(b) - sizeOf(a))[0]!;
  const away = join(world.root, 'withheld');
  renameSync(largest, away);
  return () => renameSync(away, largest);
}

/** A CI job joins with the shared ticket, and adds a result. The ticket may have been revoked. */
async function runJob(office: Office): Promise<void> {
  const { desk, random, world } = office;
  const job = world.machine(`job-${office.story.length}`);
  if (office.features.has('revocations') && office.jobCap !== null && random.bool()) {
    if (!(await office.sync(desk))) return;
    if ((await office.wn(desk, 'cap', 'revoke', office.jobCap, '--with-invited')).exit === 0)
      office.jobCap = null;
    office.save(desk, 'a.md');
    await office.sync(desk);
  }
  const isWithheld = office.way === 'synced folder' && random.bool();
  const putBack = isWithheld ? withholdStorageFile(office) : undefined;
  const { exit } = await office.wn(job, 'join', JOB_TICKET, '.', '--as', 'ci');
  putBack?.();
  office.oracle.checkPrivate([job]);
  if (exit !== 0) return;
  assert.ok(
    filesOn(job).has('duty.md'),
    'no effect: wn join has left the folder without its files',
  );
  office.save(job, `results/${job.name}.md`);
  await office.sync(job);
}

/**
 * Leaves work on a device that no sync carries to the others. Returns what a person does about it.
 */
export function leaveWorkWaiting(office: Office, machine: SimMachine): () => unknown {
  const word = office.oracle.newWord();
  const saveRefused = (path: string, text: string) => () => {
    machine.write(path, text);
    office.tell(`${machine.name} saves ${path}, which wn doesn’t commit`);
    return () => office.delete(machine, path);
  };
  return office.random.pick<() => () => unknown>([
    saveRefused('.env', `TOKEN=${word}\n`),
    saveRefused('a.md.', word),
    saveRefused('at 12:00.md', word),
    () => {
      office.delete(machine, 'archive');
      return () => office.wn(machine, 'commit', '--allow-mass-change');
    },
    () => {
      machine.write('duty.md', machine.read('duty.md').replace(/owner: .*/, `owner: ${word}`));
      office.tell(`${machine.name} edits a field that needs a strong commit`);
      return () => office.wn(machine, 'restore', 'duty.md', '--discard');
    },
  ])();
}
