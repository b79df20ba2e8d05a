/** A field's value that the group had decided, and that a strong commit has replaced. */
import type { DeviceAndMember } from './authorship.js';

/** The device is the earlier value's author. */
export interface ReplacedDecision extends DeviceAndMember {
  readonly field: string;
  readonly value: unknown;
  readonly time: string;
}

export interface WithReplacedDecisions {
  readonly replaced?: readonly ReplacedDecision[];
}
