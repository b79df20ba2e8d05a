/** A workspace with a trigger: Ann owns it, Bob only writes, and workers run on machines of their own. */
import { join } from 'node:path';
import type { SimCommand, SimMachine, SimWorld } from './world.js';

export const WORKER = ['worker', '--for', '8s', '--slots', '2'];
export const BUCKET = 's3://tasks/team?endpoint=https://storage';
export const GIT_HOST = 'git@storage:team/tasks.git';

/** `decider` is the number of anchors, or the address of a storage that decides. */
export async function startTeam(world: SimWorld, decider: number | string = 1, workerCount = 1) {
  const ann = world.machine('ann');
  ann.write('src/app', 'one\n');
  ann.write('Makefile', 'test:\n');
  ann.write('notes.md', 'Notes\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  const anchors: Awaited<ReturnType<SimMachine['serveAnchor']>>[] = [];
  if (typeof decider === 'string') {
    await ann.ok('remote', 'add', 'origin', decider);
    await ann.ok('sync');
    await ann.ok('anchors', 'add', 'origin');
  } else {
    for (let n = 0; n < decider; n++) {
      anchors.push(await world.machine(`a${n}`).serveAnchor());
      await ann.ok('anchors', 'add', anchors[n]!.address);
    }
  }
  const add = async (name: string, act: string): Promise<SimMachine> => {
    const [machine, ticket] = [world.machine(name), join(world.root, `for-${name}`)];
    await ann.ok('invite', '--act', act, '--out', ticket);
    await ann.ok('sync');
    await machine.ok('join', ticket, '.');
    await machine.ok('sync');
    return machine;
  };
  const bob = await add('bob', 'write,strong');
  const workers: SimCommand[] = [];
  for (let n = 0; n < workerCount; n++)
    workers.push((await add(`w${n}`, 'write,strong,execute')).start(...WORKER));
  await ann.ok('sync');
  /** The commands `look` that have started, each with the files of its folder. */
  const looks = () => world.kernel.children.filter(({ argv }) => argv[0] === 'look');
  /** Lets time pass, and then brings the news to Ann. */
  const settle = async (ms = typeof decider === 'string' ? 150_000 : 10_000): Promise<void> => {
    await world.advance(ms);
    await ann.run('sync');
  };
  return { ann, bob, anchors, workers, add, looks, settle };
}

export async function commitAndSync(machine: SimMachine, path: string, text: string) {
  await machine.run('sync');
  machine.write(path, text);
  const { commit } = await machine.ok('commit', '-m', `write ${text.trim()}`);
  await machine.run('sync');
  return commit as string;
}

export async function triggerOf(machine: SimMachine, name = 'ci') {
  const { triggers } = await machine.ok('status');
  return triggers.find(({ trigger }: { trigger: string }) => trigger === name);
}

/** Types the approval that `wn status` prints. */
export async function approveAsPrinted(machine: SimMachine) {
  const [, words] = /wn (job approve [\w ]+)/.exec((await triggerOf(machine)).next)!;
  return machine.run(...words!.trim().split(' '));
}

export async function revoke(ann: SimMachine, other: SimMachine, ...flags: string[]) {
  const [{ device }] = (await other.ok('device', 'list')).items;
  await ann.ok('device', 'revoke', device, ...flags);
  await ann.run('sync');
}
