/** Says what the warm process keeps of this workspace right now, and for how long. */
import { askWhatIsKept } from '../../node/warm/askProcess.js';
import { settingOf } from '../../repo/config/api.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { namesInProse } from '../results/inWords.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { ok, type Finding } from './finding.js';
import { byReader, type UserText } from '../../core/phrase.js';
import { durationText } from '../../core/text/durations.js';

export async function checkWarm(context: Context, here: Repository): Promise<readonly Finding[]> {
  const text = await keptWarmText(context, here);
  return text === null ? [] : [ok(text)];
}

/** Null unless the workspace is warm. */
export async function keptWarmText(
  { env }: Context,
  { replica: { config }, location: { root } }: Repository,
): Promise<UserText | null> {
  const kept = await askWhatIsKept(env, root);
  if (kept === null) return null;
  const linked = config.remotes.filter(({ url }) => kept.urls.includes(url));
  const names = namesInProse(linked.map(({ name }) => name));
  const connections = linked.length === 1 ? 'its connection' : 'its connections';
  const what = linked.length === 0 ? '' : ` and ${connections} to ${names}`;
  const terminal = kept.endsWithTerminal ? ', or until the terminals that used it are closed' : '';
  const hasLogin = linked.some((remote) => endpointOrNull(remote, root)?.ssh);
  const loginTime = durationText(1_000 * settingOf(config, 'core.sshPersist'), 'long', 2);
  const login = hasLogin ? `; an SSH login stays for ${loginTime} after that` : '';
  const leftMs = kept.leftMs < 120_000 ? kept.leftMs : Math.round(kept.leftMs / 60_000) * 60_000;
  const left = durationText(leftMs, 'long', 2);
  const plain = `a background process keeps ${linked.length === 0 ? 'the last scan' : `${connections} open`} for up to ${left}`;
  const piped = `a background process keeps this workspace’s last scan${what} for ${left} from now${terminal}${login}`;
  return byReader({ plain, piped });
}
