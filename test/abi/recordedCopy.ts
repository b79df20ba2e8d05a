/** A copy and the world's bucket as text, for the data that later programs must open. */
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { BUCKET } from '../world/purge/secrets.js';
import type { SimMachine } from '../world/world.js';

type FilesInBase64 = readonly (readonly [name: string, content: string])[];

export interface RecordedCopy {
  readonly viewHash: string;
  readonly bucket: FilesInBase64;
  readonly repository: FilesInBase64;
}

/** Gives the machine the repository, and fills the bucket. */
export async function restoreCopy(machine: SimMachine, recorded: RecordedCopy): Promise<void> {
  // The first call of a bucket makes it.
  await machine.run('clone', BUCKET, 'nothing');
  for (const [name, text] of recorded.repository)
    machine.write(`.wn/${name}`, Buffer.from(text, 'base64'));
  chmodSync(join(machine.folder, '.wn'), 0o700);
  for (const [name, text] of recorded.bucket)
    machine.world.network.buckets[0]!.write(name, Buffer.from(text, 'base64'));
}
