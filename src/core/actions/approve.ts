/** The operator action that answers a question of a run. The first answer counts. */

import { z } from 'zod';
import { isValidRunId, rootJobOf, SCHEDULED_RUN, shortRunName } from '../../common/run-names.ts';
import { quoteReason } from '../../common/text/no-reason.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { UserError } from '../../common/user-error.ts';
import { RefusedError } from '../engine/errors.ts';
import { type Answered, AnsweredSchema, type RunRecord } from '../engine/runs/records.ts';
import { isOver } from '../engine/runs/runs.ts';
import { contributions } from '../module-api/contributions.ts';
import { defineRedisAction, OptionalWhy, type RedisActionContext } from './action.ts';
import { Force, findHazards, refuseHazards } from './continue-hazards.ts';
import { questionsOf, runStateName } from './describe-runs.ts';
import { awaitReception } from './format-reception.ts';
import { recordRunAction } from './record-run-action.ts';
import { findAskingRun, findRun, listAskingRuns, listOpenQuestions, runNamer } from './run-names.ts';

const ApprovalBody = z.strictObject({
  key: z
    .string()
    .min(1)
    .max(1000)
    .describe(
      'The key that identifies the question to answer. A question can be answered before the run asks it',
    ),
  answer: z.enum(['yes', 'no']).describe('Your answer to the question that the run has asked'),
  value: z
    .union([z.string().max(1000), z.number(), z.boolean()])
    .optional()
    .describe('The value to submit if the question asks for one. It is used only when the answer is yes'),
  force: Force,
  why: OptionalWhy,
});

export const APPROVE_RUN = defineRedisAction({
  id: 'approveRun',
  redis: 'changes',
  route: [
    'POST',
    '/runs/:id/approve',
    'Answer a question that a run has asked or will ask; only the first answer counts',
  ],
  params: z.object({ id: z.string() }),
  body: ApprovalBody,
  response: AnsweredSchema,
  result: AnsweredSchema.extend({
    key: z.string(),
    question: z.string().describe('The question in words, or else its key'),
    stillOpen: z
      .string()
      .optional()
      .describe('The key of another question that the run is still waiting on, if there is one'),
  }),
  async run({ id, key: typed, answer, value, force, why }, context) {
    const { engine, by } = context;
    if (!(await isOfKnownJob(id, context))) throw new UserError(engine.describeMissingRun(id));
    const run = await engine.runs.get(id);
    const { key, question } = await findQuestion(engine, run, typed);
    const open = (run === undefined ? [] : questionsOf(run)).find((other) => other !== key);
    const isOpenYes = answer === 'yes' && (await context.control.answerTo(id, key)) === undefined;
    if (run !== undefined && !isOver(run.state) && isOpenYes && !force)
      refuseHazards('The answer was not recorded', await findHazards(engine, run));
    const first = await context.control.approve(
      id,
      {
        key,
        answer,
        by,
        why,
        ...(value !== undefined && { value }),
      },
      { isStillAsking: (await listAskingRuns(engine)).includes(id) },
    );
    return { ...first, key, question, ...(open !== undefined && { stillOpen: open }) };
  },
  async history(first, { id, ...given }, context) {
    const run = await context.engine.runs.getWithoutChildren(id);
    if (run === undefined || first.by !== context.by || !isSameAnswer(first, given)) return;
    const did = `answered ${first.answer} to "${first.question}"`;
    await recordRunAction(context, { run, kind: 'approve', did, why: given.why });
  },
  conflict: (first, given) =>
    isSameAnswer(first, given)
      ? undefined
      : `${quoteReason(`${first.by} has already answered ${formatAnswer(first)}`, first.why)}. The first answer counts`,
  description:
    'Answers a question that a run has asked. The key of the question is in the mail and in the output of `nightshift status`. If only one question is open, you can leave it out. To record the answer of an owner, give the name of the server, and before it that of the hypervisor if the name is not unique. ' +
    'You can answer in advance, even for a scheduled run that does not exist yet. Only the first answer counts.',
  flags: { key: false, answer: { isCheckedByResolve: true } },
  async resolve([run = '', key], body, context) {
    const asking = key === undefined ? await findAskingRun(context.engine, run) : undefined;
    if (asking !== undefined)
      return {
        ...body,
        id: asking,
        key: await chooseQuestion(context.engine, asking, { ...body, key: run }),
      };
    const isScheduled = SCHEDULED_RUN.test(run) && (await isOfKnownJob(run, context));
    const id = isScheduled ? run : await findRun(context.engine, run, 'answer', key);
    return { ...body, id, key: await chooseQuestion(context.engine, id, { ...body, key }) };
  },
  print({ stillOpen, question, ...first }, { by }, { id, ...given }) {
    const name = shortRunName(id);
    const answered = `answered "${question}" with ${formatAnswer(first)}.`;
    const isSame = isSameAnswer(first, given);
    const advice = isSame ? '' : ' Only the first answer counts.';
    const said =
      isSame && first.by === by
        ? `${name}: ${answered}`
        : `Nothing was changed, because ${first.by} had already ${answered}${advice}`;
    return [
      stillOpen === undefined ? said : `${said} The run is still waiting for an answer to "${stillOpen}".`,
    ];
  },
  async confirm(first, { engine }, { id, ...given }) {
    const { lines, ...reception } = await awaitReception(engine, id);
    const json = { run: id, ...first, ...reception };
    // A question can outlast its run, which then cannot be cancelled.
    const cancel = reception.daemons === undefined ? [] : [`You can still cancel ${shortRunName(id)}.`];
    if (!isSameAnswer(first, given)) return { lines: cancel, json };
    const hasContinued = reception.daemons === undefined && !(await listAskingRuns(engine)).includes(id);
    const [run] = hasContinued ? await engine.runs.briefs([id]) : [];
    return {
      lines: run === undefined ? lines : [`The run has continued and ended: ${runStateName(run)}.`],
      json,
    };
  },
});

/** The question that was named, or else the only open one. Throws `RefusedError` with the complete commands. */
async function chooseQuestion(
  engine: RedisActionContext['engine'],
  id: string,
  { key, answer }: { readonly key: string | undefined; readonly answer?: string },
): Promise<string> {
  const run = key === undefined ? await engine.runs.get(id) : undefined;
  const open = run === undefined ? [] : await listOpenQuestions(engine, run);
  const candidates = key === undefined ? open : [key];
  const [first] = candidates;
  const name = shortRunName(id);
  if (first === undefined)
    throw new RefusedError(
      `Nothing was changed, because ${name} has no open question. To answer one in advance, give its name.`,
    );
  if (candidates.length === 1 && answer !== undefined) return first;
  const problem =
    candidates.length === 1
      ? 'the option --answer is missing. It is yes or no:'
      : `${name} has ${candidates.length} open questions. Choose one:`;
  const typed = await runNamer(engine)(id, 'answer');
  const commands = candidates.map(
    (questionName) =>
      `\n  nightshift approve ${typed} ${asTyped([questionName])} --answer ${answer ?? 'yes'}`,
  );
  throw new RefusedError(`Nothing was changed, because ${problem}${commands.join('')}`);
}

/** A module may know the question by another name, such as that of a server. */
async function findQuestion(engine: RedisActionContext['engine'], run: RunRecord | undefined, typed: string) {
  for (const names of await contributions('runNames')) {
    const found = run && (await names.findQuestion(engine, run, typed));
    if (found !== undefined) return found;
  }
  return { key: typed, question: typed };
}

function isSameAnswer(
  first: Answered,
  { answer, value }: Pick<z.output<typeof ApprovalBody>, 'answer' | 'value'>,
): boolean {
  if (first.answer !== answer) return false;
  if (answer === 'no' || value === undefined) return true;
  return typeof first.value === 'number'
    ? first.value === Number(value)
    : String(first.value).trim() === String(value).trim();
}

function formatAnswer({ answer, value }: Answered): string {
  return value === undefined ? answer : `${answer}, value ${JSON.stringify(value)}`;
}

async function isOfKnownJob(id: string, { engine, hasJob }: RedisActionContext): Promise<boolean> {
  if (!isValidRunId(id)) return false;
  const job = rootJobOf(id);
  if ((await engine.runs.state(id)) !== undefined) return true;
  return (await engine.runs.list({ job, limit: 1 })).length > 0 || hasJob(job);
}
