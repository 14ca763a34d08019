/** Words the answer no to a question of a run. */
import { NO_REASON } from '../../common/text/no-reason.ts';

/** A sentence of its own, which follows the one that says what was not done. */
export function describeRefusal({ by, why }: { readonly by: string; readonly why: string }): string {
  if (by === 'nobody') return 'Nobody answered in time.';
  return why === NO_REASON ? `${by} answered no.` : `${by} answered no: "${why}".`;
}
