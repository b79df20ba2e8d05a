/** Shows the questions about this device's folder, each with a button for each answer. */
import type { FolderQuestion } from '../../api.js';
import { postAndReport } from '../data/actions.js';
import { pluralWithCount } from '../data/format.js';

export function FolderQuestions({ questions }: { questions: readonly FolderQuestion[] }) {
  return (
    <>
      <h1>{pluralWithCount(questions.length, 'question')}</h1>
      {questions.map(({ key, title, parts, choices }) => (
        <section key={key} class="listed-conflict">
          <h2 dir="auto">{title}</h2>
          <div class="conflict">
            {parts.map(({ text, quote }) => (
              <>
                <p>{text}</p>
                {quote !== undefined && (
                  <p class="side side-value" dir="auto">
                    {quote}
                  </p>
                )}
              </>
            ))}
            <p class="answers">
              {Object.entries(choices).map(([answer, label]) => (
                <button
                  type="button"
                  onClick={() => void postAndReport(`questions/${key}`, { answer }, 'Done.')}
                >
                  {label}
                </button>
              ))}
            </p>
          </div>
        </section>
      ))}
    </>
  );
}
