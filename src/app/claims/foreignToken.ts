/**
 * A script may export the WN_TOKEN of one workspace, and start the library, `wn mcp` or `wn board` in
 * another. No WN_CLAIM names the token's workspace then, so the strong log has to tell.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { assignFencingTokens } from '../../repo/strong/api.js';
import type { Replica } from '../../repo/replica.js';
import { ConsensusClient } from '../group/client.js';
import { nodeOfToken } from '../group/requests/claimsHere.js';
import type { Context } from '../workspace/context.js';
import { openCurrentRepository, type Repository } from '../workspace/repository.js';
import { tokenFromFlagOrEnv } from './token.js';

/** Tokens have 15 or 16 digits. A shorter number is a mistake, or comes from an early version. */
const TOKEN_MIN = 1e14;

/** Drops WN_TOKEN if this workspace has certainly never given it out. In doubt, the token still binds. */
export async function withoutForeignToken(context: Context, open?: Repository): Promise<Context> {
  const { WN_TOKEN: token = '', WN_CLAIM: claim = '' } = context.env;
  if (token === '' || claim.startsWith(`${token}@`)) return context;
  const isForeign = await hasForeignToken(context, open).catch(rethrowIfBug);
  if (isForeign instanceof WnError || !isForeign) return context;
  return { ...context, env: { ...context.env, WN_TOKEN: undefined } };
}

async function hasForeignToken(context: Context, open: Repository | undefined): Promise<boolean> {
  const repository = open ?? (await openCurrentRepository(context));
  const { replica } = repository;
  const token = tokenFromFlagOrEnv(context, repository, undefined) ?? 0;
  if (token < TOKEN_MIN) return false;
  if (token > replica.strong.lastToken)
    await new ConsensusClient(context, repository).refresh(STRONG_TIMEOUT_MS);
  // A recovery may have dropped the claim.
  return replica.strong.successions.length === 0 && !wasGivenOut(replica, token);
}

function wasGivenOut(replica: Replica, token: number): boolean {
  if (nodeOfToken(replica, token) !== null) return true;
  const tokens = assignFencingTokens(replica.strong.history.changes(), [], 0);
  return [...tokens.values()].includes(token);
}
