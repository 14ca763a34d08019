/** Questions to people: valid and invalid answers, who may give them, and the default if nobody does. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Scalar, ValueSpec } from '../../../../src/common/value-spec.ts';
import { pendingActions } from '../../../../src/core/actions/pending-actions.ts';
import type { Engine } from '../../../../src/core/engine/engine.ts';
import type { Job, Question } from '../../../../src/core/engine/job.ts';
import { parseAnswerValue } from '../../../../src/core/engine/runs/answers.ts';
import { questionMail } from '../../../../src/core/mail/decision-mail.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';

const QUESTION: Question = {
  question: 'How many GiB?',
  about: ['db1: /srv'],
  value: { type: 'integer', min: 1, max: 50 },
  secondPerson: true,
  withinMs: 3_600_000,
  otherwise: 'no',
};
const job = (run: Job['run']): Job => ({ summary: 'Ask', options: z.object({}), run });
const yes = (by: string, value?: Scalar) =>
  ({ key: 'size', answer: 'yes', by, why: 'full', ...(value !== undefined && { value }) }) as const;

let testBed: TestBed;
let engine: Engine;
beforeAll(async () => {
  testBed = await openTestBed();
  ({ engine } = await testBed.engine<object>({
    ask: job((ctx) => ctx.approval('size', QUESTION)),
    parent: job((ctx) => ctx.call('child', 'ask', {})),
    both: job((ctx) => Promise.all(['size', 'other'].map((key) => ctx.approval(key, QUESTION)))),
    late: job((ctx) =>
      ctx.approval('size', {
        question: '?',
        withinMs: 0,
        otherwise: 'yes',
        value: { type: 'integer', default: 5 },
      }),
    ),
  }));
});
afterAll(() => testBed.close());

const create = (job: string) =>
  engine.create({ job, options: {}, trigger: { kind: 'cli', by: 'kim' }, acting: true });
async function work(id: string) {
  await engine.workRunTree(id);
  return (await engine.runs.get(id))!;
}

describe('a question', () => {
  it('both the run and the mail show what a question affects and which value it needs', async () => {
    const run = await work(await create('ask'));
    const mail = questionMail({ ...QUESTION, operators: ['ops@example.org'], run: run.id, key: 'size' });

    expect(run.questions).toMatchObject([{ key: 'size', notBy: 'kim', until: run.waiting?.until }]);
    for (const text of [JSON.stringify(pendingActions(run, (key) => key)), mail?.text])
      expect(text).toMatch(/^(?=.*db1: \/srv)(?=.*from 1 to 50)(?=.*yes --value)/s);
  });

  it.each([
    [yes('Kim', 5), 'someone else must approve'],
    [yes('lee'), 'requires a value'],
    [yes('lee', 51), '51 is not a whole number from 1 to 50'],
  ])(
    'rejects the invalid answer %j, ignores it if it was given in advance, and accepts the next valid answer',
    async (wrong, why) => {
      const id = await create('ask');
      await engine.control.approve(id, wrong);
      expect((await work(id)).state).toBe('waiting');
      await expect(engine.control.approve(id, wrong)).rejects.toThrow(why);

      await Promise.all([
        engine.control.approve(id, yes('lee', '20')),
        engine.control.approve(id, yes('sam', 30)),
      ]);
      const run = await work(id);
      expect(run.result).toMatchObject({ by: 'lee', value: 20 });
      expect(run.questions).toBeUndefined();
    },
  );

  it('the user who started a run can decline a question of its child run, but cannot approve it', async () => {
    const { id } = await work(await create('parent'));
    await expect(engine.control.approve(`${id}~child`, yes('kim', 5))).rejects.toThrow('someone else');
    await engine.control.approve(`${id}~child`, { ...yes('kim'), answer: 'no' });
    expect((await work(id)).result).toMatchObject({ result: { answer: 'no' } });
  });

  it('lists the open questions of all parallel branches until they are answered', async () => {
    const { id, questions } = await work(await create('both'));
    expect(questions).toHaveLength(2);
    await engine.control.approve(id, yes('lee', 5));
    expect((await work(id)).questions).toMatchObject([{ key: 'other' }]);
  });

  it('a question uses its default value if nobody answers', async () => {
    expect((await work(await create('late'))).result).toMatchObject({ by: 'nobody', value: 5 });
  });
});

it.each<[ValueSpec, Scalar, Scalar | undefined]>([
  [{ type: 'integer' }, ' 0 ', 0],
  [{ type: 'integer' }, '', undefined],
  [{ type: 'integer' }, '1e3', undefined],
  [{ type: 'boolean' }, 'false', false],
  [{ type: 'enum', values: ['1', '2'] }, 2, '2'],
  [{ type: 'string', pattern: 'a|b' }, 'ab', undefined],
  [{ type: 'string' }, 'two\nlines', undefined],
])('when a question expects %j, the answer %j is parsed as %j', (spec, given, value) => {
  expect(parseAnswerValue(spec, given)).toBe(value);
});
