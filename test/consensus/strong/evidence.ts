/** Checks stored evidence against a voter as somebody would who has nothing else. */
import { equalBytes } from '../../../src/core/bytes.js';
import { asArray, decodeCanonical } from '../../../src/core/encoding/canonical.js';
import { id, list, enumByName, identityCodec, record } from '../../../src/core/encoding/codec.js';
import { verify } from '../../../src/core/model/crypto.js';
import type { DeviceId } from '../../../src/core/model/ids.js';
import {
  ballotHash,
  CERTIFICATE_CODEC,
  whyInvalidCertificate,
  VOTE_CODEC,
} from '../../../src/consensus/strong/certificate.js';
import { CONFIGURATION_CODEC, findVoter } from '../../../src/consensus/strong/configuration.js';
import type { EquivocationEvidence } from '../../../src/consensus/ledger/evidence.js';

/** Returns true if the evidence is valid. The reader must know whether the configurations are real. */
export function proves(evidence: EquivocationEvidence): boolean {
  if (evidence.evidence === 'votes') return liarOf(evidence) !== null;
  const { group, configurations, certificates } = evidence;
  const [first, second] = certificates;
  if (first.index !== second.index || equalBytes(first.root, second.root)) return false;
  return (
    whyInvalidCertificate(group, configurations[0], first) === null &&
    whyInvalidCertificate(group, configurations[1], second) === null
  );
}

/** Returns the device that signed two roots for the same position; null without proof. */
export function liarOf(evidence: EquivocationEvidence): DeviceId | null {
  if (evidence.evidence !== 'votes') return null;
  const { group, configuration, votes } = evidence;
  const [first, second] = votes;
  const isOnePlace =
    first.member === second.member &&
    first.term === second.term &&
    first.index === second.index &&
    first.configuration === configuration.index &&
    second.configuration === configuration.index;
  const voter = findVoter(configuration, first.member);
  if (!isOnePlace || voter === null || equalBytes(first.root, second.root)) return null;
  const areSigned = votes.every((vote) =>
    verify(voter.device, ballotHash(group, configuration, vote), vote.sig),
  );
  return areSigned ? voter.device : null;
}

const HEAD = record('evidence', {
  evidence: enumByName('kind of evidence', ['votes', 'certificates']),
  group: id('group'),
  configurations: list('configurations', CONFIGURATION_CODEC, 2, 1),
  pair: identityCodec((value) => asArray(value, 'evidence', 2)),
});

/** Throws `invalid`. */
export function decodeEvidence(bytes: Uint8Array): EquivocationEvidence {
  const { evidence, group, configurations, pair } = HEAD.decode(decodeCanonical(bytes));
  const [one, other = one] = configurations;
  const [first, second] = pair;
  if (evidence === 'votes') {
    return {
      ...{ evidence, group, configuration: one! },
      votes: [VOTE_CODEC.decode(first), VOTE_CODEC.decode(second)],
    };
  }
  return {
    ...{ evidence, group, configurations: [one!, other!] },
    certificates: [CERTIFICATE_CODEC.decode(first), CERTIFICATE_CODEC.decode(second)],
  };
}
