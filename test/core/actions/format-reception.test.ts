/** What a person reads when no daemon has received a request. */
import { expect, it } from 'vitest';
import { formatReception } from '../../../src/core/actions/format-reception.ts';
import { UNMIGRATED } from '../../../src/core/engine/redis/data-format.ts';

it.each([
  [undefined, 'No daemon is connected'],
  [UNMIGRATED, 'until a daemon has migrated the data'],
  ['Redis was flushed', 'the data in Redis cannot be used'],
])('says why nothing happens if the doubt is: %s', (doubt, words) => {
  const lines = formatReception({ received: [], silent: [] }, { redisName: 'private', doubt });

  expect(lines).toEqual([expect.stringContaining(words)]);
});
