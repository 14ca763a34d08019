/** Reads the stored replies of owners. */
import type { StepScope } from '../../../../core/context.ts';
import { indexReplies, type RepliesOf } from '../replies.ts';
import { OWNER_REPLIES } from '../tables.ts';

export async function readReplies({ table }: Pick<StepScope, 'table'>): Promise<RepliesOf> {
  return indexReplies((await table(OWNER_REPLIES).all()).values());
}
