/** Whose arming a run has. */
import { expect, it } from 'vitest';
import { whyDisarmed } from '../../../src/core/arming/disarming.ts';

const jobs = new Map([
  ['advance', { job: { followsUp: [] } }],
  ['check', { job: { followsUp: ['campaign'] } }],
  ['campaign', { job: {} }],
]);
const BY_REPAIR = { kind: 'run', by: 'repair~1' };
const BY_KIM = { kind: 'cli', by: 'kim' };

it.for([
  ['a run has the arming of its own job', 'campaign', BY_KIM, 'campaign', true],
  ['a follow-up has the arming of the job that it continues', 'advance', BY_REPAIR, 'repair', true],
  ['a follow-up has the arming of the jobs that it names', 'check', BY_KIM, 'campaign', true],
  ['a follow-up lacks the arming of any other job', 'advance', BY_REPAIR, 'campaign', false],
  ['an ordinary run lacks the arming of the job that has started it', 'campaign', BY_REPAIR, 'repair', false],
] as const)('%s', ([, job, trigger, armed, mayAct]) => {
  const site = { config: { dryRun: false, jobs: { [armed]: { armed: true } } }, jobs };

  const why = whyDisarmed(site as never, { id: `${job}~2`, trigger } as never);

  expect(why).toEqual(mayAct ? undefined : expect.stringContaining('not armed'));
});
