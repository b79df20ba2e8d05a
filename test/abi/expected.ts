/** What a recorded repository must show. */
import type { Device } from '../support/device.js';

export interface Expected {
  readonly viewHash: string;
  readonly commits: number;
  readonly task: string;
  readonly conflicts: number;
  /** The state of each job. */
  readonly jobs?: Readonly<Record<string, string>>;
  /** The text of each `TAG:PATH`. */
  readonly tagged?: Readonly<Record<string, string>>;
  /** The files that only their owner may read. */
  readonly private?: readonly string[];
  readonly members?: readonly string[];
}

/** Each member's name and role. */
export async function membersOf(device: Device): Promise<string[]> {
  const { result } = await device.json(['member', 'list']);
  return (result?.['items'] as Record<string, string>[]).map(({ name, role }) => `${name} ${role}`);
}
