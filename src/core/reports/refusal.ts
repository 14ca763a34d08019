/** Words the answer no to a question of a run. */
import { endSentence } from '../../common/text/sentence.ts';

/** A sentence of its own, which follows the one that says what was not done. */
export function describeRefusal({ by, why }: { readonly by: string; readonly why: string }): string {
  return by === 'nobody' ? 'Nobody answered in time.' : endSentence(`${by} answered no: "${why}"`);
}
