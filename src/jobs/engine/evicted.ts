/** The one error of an engine that isn't the script's. */
import { WnError } from '../../core/errors.js';

/** Thrown by `next` if the script was removed from memory. It can start again from its records. */
export class Evicted extends WnError {
  constructor() {
    super('failed', 'the script is no longer in memory');
  }
}
