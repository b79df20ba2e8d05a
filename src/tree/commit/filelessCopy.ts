/** The working copy of an anchor: it commits changes, and has no files on disk. */
import { committedSchema } from '../fields/committedSchema.js';
import type { Schema } from '../fields/schema.js';
import { NOTHING_MATERIALISED, type MaterialiseResult } from '../write/materialise.js';
import { WorkCopy } from './workCopy.js';

export class FilelessCopy extends WorkCopy {
  override schema(): Schema {
    return committedSchema(this.replica);
  }

  protected override materialise(): Promise<MaterialiseResult> {
    return Promise.resolve(NOTHING_MATERIALISED);
  }
}
