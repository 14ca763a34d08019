/**
 * Validates the answer to a question. The rules apply when an operator answers, and again when the run reads the
 * answer, because it may have been given before the question was asked.
 */
import type { Redis } from 'ioredis';
import { describeValue, type Scalar, type ValueSpec } from '../../../common/value-spec.ts';
import { matchBriefly } from '../limited-match.ts';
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
  const value = parseAnswerValue(spec, entered);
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

/** The typed value, or undefined if it is not allowed. Accepts text for every type, as forms and commands send it. */
export function parseAnswerValue(spec: ValueSpec, given: Scalar): Scalar | undefined {
  const { type, values = [], pattern, min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER } = spec;
  const text = String(given).trim();
  switch (type) {
    case 'boolean':
      return text === 'true' || text === 'false' ? text === 'true' : undefined;
    case 'enum':
      return values.find((value) => value === text);
    case 'string': {
      const whole = RegExp(`^(?:${pattern ?? String.raw`\P{Cc}+`})$`, 'u');
      return matchBriefly(whole, text).kind === 'match' ? text : undefined;
    }
    case 'integer':
      return /^[+-]?\d+$/.test(text) && Number(text) >= min && Number(text) <= max ? Number(text) : undefined;
  }
}
