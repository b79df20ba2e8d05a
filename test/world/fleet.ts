/** Anchors, a desk that submits jobs, and workers on machines of their own. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SimCommand, SimMachine, SimWorld } from './world.js';

export const WORKER = ['worker', '--for', '8s', '--slots', '2'];

export async function startSimFleet(
  world: SimWorld,
  anchorCount: number,
  workerCount: number,
  scripts: Readonly<Record<string, string>>,
) {
  const ann = world.machine('ann');
  for (const [name, text] of Object.entries(scripts)) writeFileSync(join(ann.folder, name), text);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  await ann.ok('job', 'submit', '--queue', 'other', '--', 'true');
  const anchors: Awaited<ReturnType<SimMachine['serveAnchor']>>[] = [];
  for (let n = 0; n < anchorCount; n++) {
    anchors.push(await world.machine(`a${n}`).serveAnchor());
    await ann.ok('anchors', 'add', anchors[n]!.address);
  }
  const [{ url }] = (await ann.ok('remote', 'list')).items;
  const ticket = join(world.root, 'ticket');
  await ann.ok('invite', '--act', 'write,strong,execute', '--via', url, '--out', ticket);
  await ann.ok('sync');
  const workers: SimCommand[] = [];
  for (let n = 0; n < workerCount; n++) {
    const machine = world.machine(`w${n}`);
    await machine.ok('join', ticket, machine.folder);
    const shell = { cwd: machine.folder, env: { WN_LOG: 'debug' } };
    workers.push(machine.startWith(shell, WORKER));
  }
  await world.until(() => workers.every(({ output }) => output.includes('push with')), 10_000);
  const count = (pattern: RegExp): number =>
    workers.reduce((sum, { output }) => sum + (output.match(pattern)?.length ?? 0), 0);
  const submit = async (name: string, ...words: string[]): Promise<void> => {
    await ann.ok('job', 'submit', '--name', name, ...words);
    await ann.run('sync');
  };
  const until = (text: string): Promise<void> =>
    world.until(() => workers.some(({ stdout }) => stdout.includes(text)), 120_000);
  /** The position in `anchors` of the anchor that leads. */
  const leader = async (): Promise<number> => {
    const { members } = await ann.ok('anchors', 'status');
    const address = members.find(({ state }: { state: string }) => state === 'leader')?.address;
    return anchors.findIndex((anchor) => address?.startsWith(anchor.publicAddress));
  };
  return { ann, anchors, leader, workers, count, submit, until };
}
