/**
 * Proof that a member misbehaved: two votes of one voter for the same position, or two certificates
 * for one index. The proof can be checked without other data.
 *
 *   ["votes", group, [configuration], [vote, vote]]
 *   ["certificates", group, [configuration, configuration], [certificate, certificate]]
 */
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { cachedFromHex } from '../../core/bytes.js';
import { CERTIFICATE_CODEC, VOTE_CODEC } from '../strong/certificate.js';
import { CONFIGURATION_CODEC } from '../strong/configuration.js';
import type { Certificate, Configuration, GroupId, Vote } from '../strong/types.js';

export type EquivocationEvidence =
  | {
      readonly evidence: 'votes';
      readonly group: GroupId;
      readonly configuration: Configuration;
      readonly votes: readonly [Vote, Vote];
    }
  /** Two certificates and the configurations in which they are valid. */
  | {
      readonly evidence: 'certificates';
      readonly group: GroupId;
      readonly configurations: readonly [Configuration, Configuration];
      readonly certificates: readonly [Certificate, Certificate];
    };

export function encodeEvidence(evidence: EquivocationEvidence): Uint8Array {
  const [configurations, pair] =
    evidence.evidence === 'votes'
      ? [[evidence.configuration], evidence.votes.map(VOTE_CODEC.encode)]
      : [evidence.configurations, evidence.certificates.map(CERTIFICATE_CODEC.encode)];
  const made = configurations.map(CONFIGURATION_CODEC.encode);
  return encodeCanonical([evidence.evidence, cachedFromHex(evidence.group), made, pair]);
}
