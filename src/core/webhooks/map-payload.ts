/** Maps the payload of a webhook to the options of the runs to start. */
import { InvalidField } from '../actions/action.ts';
import type { Json } from '../engine/job.ts';
import { asString, fillString, namesInTemplates } from '../yaml-jobs/template.ts';
import type { Webhook } from './config.ts';

export interface WebhookEvent {
  /** As text, like options on the command line. */
  readonly options: Readonly<Record<string, string>>;
  readonly key: string | undefined;
}

/** One entry for each item that meets the conditions: its event, or why it has none. Throws `InvalidField` without the list. */
export function eventsOf(
  { forEach, when, options, key }: Webhook,
  payload: Json,
): (WebhookEvent | { readonly fault: string })[] {
  const items = forEach === undefined ? [payload] : fieldAt(payload, forEach);
  if (!Array.isArray(items))
    throw new InvalidField(
      'body',
      `has no list at "${forEach}", which the webhook's forEach setting requires`,
    );
  return (items as readonly Json[]).flatMap((item) => {
    const valueOf = (name: string) => fieldAt({ payload, item }, name);
    if (Object.entries(when).some(([name, wanted]) => asString(valueOf(name) ?? '') !== wanted)) return [];
    const names = namesInTemplates([options, key]);
    const missing = names.find((name) => valueOf(name) === undefined);
    if (missing !== undefined) return { fault: `has no value for {{ ${missing} }}` };
    const values = new Map(names.map((name) => [name, valueOf(name)!]));
    return {
      options: Object.fromEntries(
        Object.entries(options).map(([name, template]) => [name, fillString(template, values)]),
      ),
      key: key && fillString(key, values),
    };
  });
}

function fieldAt(value: Json, path: string): Json | undefined {
  return path
    .split('.')
    .reduce<Json | undefined>(
      (parent, key) =>
        typeof parent === 'object' && parent !== null && Object.hasOwn(parent, key)
          ? ((parent as Record<string, Json>)[key] ?? undefined)
          : undefined,
      value,
    );
}
