/** Real anchors, a desk that submits jobs, and devices for workers, each with a copy of its own. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { mapConcurrent } from '../../../src/core/pool.js';
import type { WorkerEvent } from '../../../src/jobs/worker/worker.js';
import type { Device } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { AnchorGroup } from './anchorgroup.js';

export interface Fleet {
  readonly group: AnchorGroup;
  readonly devices: readonly Device[];
}

const JOINS_AT_ONCE = 4;

/** The desk commits `files` and a first job before the workers' devices join, in `workersFolder`. */
export async function startFleet(
  anchors: number,
  workers: number,
  files: Readonly<Record<string, string>>,
  workersFolder?: string,
): Promise<Fleet> {
  const group = await AnchorGroup.begin(0, 0);
  const { desk, folder } = group;
  for (const [path, text] of Object.entries(files)) desk.write(path, text);
  await desk.json(['commit', '-m', 'scripts']);
  await desk.json(['job', 'submit', '--name', 'first', '--', 'true']);
  await desk.json(['job', 'cancel', 'first']);
  for (let n = 0; n < anchors; n++) {
    const root = join(folder, `anchor${n}`);
    mkdirSync(root);
    await group.add(root);
  }
  const { result } = await desk.json(['remote', 'list']);
  const [origin] = result?.['items'] as readonly { readonly url: string }[];
  const ticket = join(folder, 'ticket');
  const terms = ['--act', 'write,strong,execute', '--via', origin?.url ?? ''];
  await desk.json(['invite', ...terms, '--out', ticket]);
  await desk.json(['sync']);
  const names = Array.from({ length: workers }, (_, n) => `worker${n}`);
  const devices = await mapConcurrent(JOINS_AT_ONCE, names, async (name) => {
    const device = new InProcessDevice(join(workersFolder ?? folder, name), name);
    // A runner commits nothing when it joins, so the others needn't fetch that.
    await device.in(folder).json(['join', ticket, device.root, '--as', device.name]);
    return device;
  });
  return { group, devices };
}

/** Calls `listener` for each line of `wn --json worker`. */
export function onWorkerEvent(stdout: Readable, listener: (event: WorkerEvent) => void): void {
  createInterface(stdout).on('line', (line) => {
    const { result } = JSON.parse(line) as { readonly result?: WorkerEvent };
    if (result?.job !== undefined) listener(result);
  });
}
