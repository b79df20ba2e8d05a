/**
 * Text format of a receipt, for mailing and printing: a line of `core/encoding/mailedLine.ts`,
 * wrapped.
 *
 *   payload = CBOR [1, group, genesis header, proof, [proof…]], [2, …, fresh] or [3, …, fresh | null]
 *   proof   = [index, term, type, data, prev, outcome, [entry hash, outcome hash],
 *              [sibling…], certificate]
 *   fresh   = [nonce, worknode, [proof…], [[member, index, sig]…]]
 *
 * `receipt.ts` verifies the content.
 */
import { asArray, decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  id,
  list,
  nullable,
  record,
  uint,
  union,
  type Codec,
} from '../../core/encoding/codec.js';
import { WnError } from '../../core/errors.js';
import { decodeLine, encodeLine, type MailedLineFormat } from '../../core/encoding/mailedLine.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { STRONG_RECEIPT_BYTES_MAX } from '../limits.js';
import { CERTIFICATE_CODEC } from '../strong/certificate.js';
import { ENTRY_FIELD_CODECS } from '../strong/entry.js';
import { INQUIRY_FIELD_CODECS } from '../strong/fresh.js';
import { HASH_BYTES, TREE_DEPTH_MAX } from '../strong/merkle.js';
import { OUTCOME_CODEC } from '../strong/outcome.js';
import type { FreshnessProof, Proof, Receipt } from '../strong/types.js';

const LINE: MailedLineFormat = { kind: 'receipt', lengthBytes: 4 };
const LINE_CHARS = 76;
const AGAIN = 'copy the whole file again, or ask for another receipt';

const PROOF_PARTS = record('proof', {
  ...ENTRY_FIELD_CODECS,
  prev: bytes('hash of the entry before', HASH_BYTES),
  outcome: OUTCOME_CODEC,
  leaf: record('leaf', {
    entry: bytes('hash of the entry', HASH_BYTES),
    outcome: bytes('hash of the outcome', HASH_BYTES),
  }),
  siblings: list('siblings', bytes('sibling', HASH_BYTES), TREE_DEPTH_MAX),
  certificate: CERTIFICATE_CODEC,
});

export const PROOF_CODEC: Codec<Proof> = {
  encode: ({ entry, ...proof }) => PROOF_PARTS.encode({ ...entry, ...proof }),
  decode(value) {
    const { index, term, type, data, ...proof } = PROOF_PARTS.decode(value);
    return { entry: { index, term, type, data }, ...proof };
  },
};

const FRESH_PARTS = record('freshness', {
  ...INQUIRY_FIELD_CODECS,
  history: list('history', PROOF_CODEC),
  signatures: list(
    'signatures',
    record('signature', {
      member: uint('signer'),
      index: uint('index'),
      sig: bytes('signature', 64),
    }),
  ),
});

const FRESH: Codec<FreshnessProof> = {
  encode: ({ inquiry, ...fresh }) => FRESH_PARTS.encode({ ...inquiry, ...fresh }),
  decode(value) {
    const { nonce, node, ...fresh } = FRESH_PARTS.decode(value);
    return { inquiry: { nonce, node }, ...fresh };
  },
};

const RECEIPT_PARTS = {
  group: id('group'),
  genesis: bytes('genesis'),
  proof: PROOF_CODEC,
  history: list('history', PROOF_CODEC),
};

/**
 * Versions 1 to 3. The second includes signatures over a nonce. The third is for a history with a
 * move, so that earlier programs ask for an update.
 */
const RECEIPT = union(
  'receipt',
  'version',
  {
    plain: RECEIPT_PARTS,
    fresh: { ...RECEIPT_PARTS, fresh: FRESH },
    moved: { ...RECEIPT_PARTS, fresh: nullable(FRESH) },
  },
  1,
);

/** Returns the file's text. Throws `too_large`. */
export function encodeReceipt({ fresh, ...receipt }: Receipt): string {
  const proofs = [receipt.proof, ...receipt.history, ...(fresh?.history ?? [])];
  const payload = encodeCanonical(
    proofs.some(({ entry }) => entry.type === 'move')
      ? RECEIPT.encode({ version: 'moved', ...receipt, fresh })
      : fresh === null
        ? RECEIPT.encode({ version: 'plain', ...receipt })
        : RECEIPT.encode({ version: 'fresh', ...receipt, fresh }),
  );
  if (payload.byteLength > STRONG_RECEIPT_BYTES_MAX) {
    throw new WnError(
      'too_large',
      `the receipt would have ${payload.byteLength} bytes, which is too long`,
      {
        hint: say`the commit counts without it; to ask the group itself: ${wn('show', { strong: true }, ['PATH'])}`,
      },
    );
  }
  const lines = encodeLine(LINE, payload).match(new RegExp(`.{1,${LINE_CHARS}}`, 'g'));
  return `${lines?.join('\n') ?? ''}\n`;
}

/**
 * Reads a receipt, even if a mail program changed its line breaks. Throws `invalid`, or
 * `unknown_format` for a newer version.
 */
export function decodeReceipt(text: string): Receipt {
  if (text.length > 2 * STRONG_RECEIPT_BYTES_MAX) throw notAReceipt('it is too long');
  const payload = decodeLine(LINE, text);
  switch (payload) {
    case 'other':
      throw notAReceipt('a receipt begins with wn-receipt-1.');
    case 'newer':
      throw newer();
    case 'cut':
      throw new WnError('invalid', 'the receipt is cut short', { hint: AGAIN });
    case 'damaged':
      throw new WnError('invalid', 'the receipt is damaged', { hint: AGAIN });
    case 'several':
      throw new WnError('invalid', 'the text has several different receipts', {
        hint: 'verify one at a time',
      });
    default:
      return decodePayload(payload);
  }
}

function newer(): WnError {
  return new WnError('unknown_format', 'the receipt was made by a newer wn', {
    hint: say`update wn on this machine, then verify it again (see ${wn('help', ['update'])})`,
  });
}

function notAReceipt(why: string, cause?: unknown): WnError {
  return new WnError('invalid', `this is not a receipt: ${why}`, { hint: AGAIN, cause });
}

function decodePayload(payload: Uint8Array): Receipt {
  try {
    const parts = asArray(decodeCanonical(payload, STRONG_RECEIPT_BYTES_MAX), 'receipt');
    if (parts[0] !== 1 && parts[0] !== 2 && parts[0] !== 3) throw newer();
    const { version: _version, ...receipt } = RECEIPT.decode(parts);
    return { fresh: null, ...receipt };
  } catch (error) {
    if (!(error instanceof WnError) || error.code !== 'invalid') throw error;
    throw notAReceipt(`${error.message}.`, error);
  }
}
