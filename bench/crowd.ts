/**
 * `npm run bench:crowd` measures the three deployments of docs/reference/operations.md, and a release, with default settings.
 * Arguments choose some: `lan`, `one`, `three`, `servers`. The first needs root and iproute2.
 */
import { whyNoNamespaces } from '../test/system/support/namespaces.js';
import { measureLan } from './crowd/lan.js';
import { measureOneAnchor } from './crowd/oneAnchor.js';
import { measureServers } from './crowd/servers.js';
import { measureThreeAnchors } from './crowd/threeAnchors.js';
import { measureSection, needing } from './results.js';

const PREFACE = [
  'All settings are the defaults, the anchors have the `NODE_OPTIONS` of their systemd unit, and all programs share this machine.',
  'The 20 devices are real processes of `wn up`, each in a network namespace; their bytes are the mean of five saves 1.5 s apart, with all headers, pings, and the 6 s after the last.',
  'The workspaces of 500 and 2,000 members have run `wn upgrade-format`, and each member has written one file.',
  'Their members are stand-ins that speak the real protocol from one address, but store nothing; anchors and timed commands are real.',
  'A round trip takes 150 ms between the three anchors, and from the laptop to two of them; to the third it takes 10 ms.',
  'The 500 servers are such stand-ins, on loopback without a delay. They sign real reports, and their hooks take no time.',
].join(' ');

await measureSection('bench:crowd', PREFACE, {
  lan: needing([whyNoNamespaces], measureLan),
  one: measureOneAnchor,
  three: measureThreeAnchors,
  servers: measureServers,
});
