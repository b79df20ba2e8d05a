/** Answers the question that a waiting script asks. */
import { WnError } from '../../core/errors.js';
import { shownAt } from '../../crdt/registry.js';
import { writeRegister } from '../../tree/fields/fieldOps.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { ownCommits } from '../../app/strong/commitLevel.js';
import { fieldOf, jobNamed } from './load.js';

export interface Answered {
  readonly job: string;
  readonly path: string;
  readonly question: string;
  readonly answer: string;
}

/** Throws `conflict` if the job asks nothing. */
export async function answerJob(
  context: Context,
  repository: Repository,
  name: string,
  answer: string,
): Promise<Answered> {
  const { replica } = repository;
  const { node, path, job } = jobNamed(replica, name);
  const question = fieldOf(replica, node, 'question');
  if (typeof question !== 'string') {
    throw new WnError('conflict', `${job.name} asks nothing`, {
      hint: `nothing was changed; see what it does: wn job show ${job.name}`,
    });
  }
  const committer = await ownCommits(context, repository, { token: undefined });
  // A new write counts as a new answer, even if it is equal to the last one.
  await committer.change(null, (draft) => {
    const seen = shownAt(replica.view.record(node).fields, ['answer'])?.value;
    draft.add(writeRegister(replica, node, ['answer'], answer, seen));
  });
  return { job: job.name, path, question, answer };
}
