/**
 * Validates the answer to a question. The rules apply when an operator answers, and again when the run reads the
 * answer, because it may have been given before the question was asked.
 */
import type { Redis } from 'ioredis';
import { describeValue, parseValue } from '../../../common/value-spec.ts';
import type { Answered, RunQuestion, Trigger } from './records.ts';

/** The answer with its typed value, or why it does not count. Anybody may say no, without a value. */
export function checkAnswer(
  { value: spec, notBy }: Pick<RunQuestion, 'value' | 'notBy'>,
  { value: given, ...answer }: Answered,
): Answered | { readonly fault: string } {
  if (answer.answer === 'no') return answer;
  if (answer.by.toLowerCase() === notBy?.toLowerCase())
    return { fault: `${notBy} started this run, so someone else must approve it` };
  if (spec === undefined)
    return given === undefined ? answer : { fault: 'this question does not take a value' };
  const entered = given ?? spec.default;
  if (entered === undefined) return { fault: `answering yes requires a value: ${describeValue(spec)}` };
  const value = parseValue(spec, entered);
  if (value === undefined) return { fault: `${JSON.stringify(entered)} is not ${describeValue(spec)}` };
  return { ...answer, value };
}

/** The person or token that started the run or its topmost parent; undefined if a schedule or a mail did. */
export async function starterOf(redis: Redis, prefix: string, run: string): Promise<string | undefined> {
  const [trigger, parent] = await redis.hmget(`${prefix}:run:${run}`, 'trigger', 'parent');
  if (parent) return starterOf(redis, prefix, parent);
  const { kind, by } = JSON.parse(trigger ?? '{}') as Trigger;
  return kind === 'cron' || kind === 'mail' ? undefined : by;
}
