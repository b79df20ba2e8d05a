/** The codecs that several tables of a job's calls use. */
import { parseJson } from '../../core/encoding/json.js';
import {
  bytes,
  flag,
  hex,
  list,
  nullable,
  record,
  text,
  uint,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import { WnError } from '../../core/errors.js';
import { HLC_CODEC } from '../../core/model/commit.js';
import { encodeJson } from '../workspace/outcome.js';

export const PATH = text('path');
export const TEXTS = list('texts', text('text'));
export const TOKEN = uint('token');
export const NOTHING = record('nothing', {});
export const TAG = text('tag');

/** An object as `--json` shows it. */
export const JSON_OBJECT: Codec<object> = {
  encode: encodeJson,
  decode(value) {
    const parsed = parseJson(text('JSON').decode(value));
    if (typeof parsed === 'object' && parsed !== null) return parsed;
    throw new WnError('invalid', 'an answer that is no JSON object');
  },
};

/** Where a job's next commit goes, and what it follows. The log is the job's until it stores there. */
export const COMMIT_PLACE = record('place of a commit', {
  epoch: hex('epoch', 8),
  seq: uint('seq'),
  prev: nullable(hex('previous commit')),
  deps: list('deps', hex('dep')),
  hlc: HLC_CODEC,
  /** The last entry of the strong log, and the number of the group's recoveries. */
  index: uint('index'),
  recoveries: uint('recoveries'),
  /** True if the commit builds on a strong write, and must say so. */
  needsEntry: flag,
});
export type CommitPlace = Decoded<typeof COMMIT_PLACE>;

/** Commits that follow each other in one log. */
export const COMMIT_RUN = {
  ...{ epoch: hex('epoch', 8), seq: uint('seq'), prev: nullable(hex('previous commit')) },
  ...{ cap: hex('capability'), payloads: list('commits', bytes('commit')) },
};

export const SERVER_WATCH = {
  ...{ name: TAG, commit: nullable(text('commit')) },
  ...{ waitedMs: uint('time waited'), maxLagMs: nullable(uint('lag')), waitMs: uint('wait') },
};
