/** Liquid templates of notifications. They cannot read files, and inserted values are never expanded again. */
import type { Liquid } from 'liquidjs';
import { messageOf } from '../../common/errors.ts';
import { mapStrings } from '../../common/text/map-strings.ts';
import { didYouMeanMessage } from '../../common/validation-messages.ts';

export const NOTIFICATION_EVENTS = ['failure', 'recovery', 'question', 'delay', 'report', 'success'] as const;
export type NotificationEvent = (typeof NOTIFICATION_EVENTS)[number];

const VARIABLES = ['event', 'job', 'run', 'url', 'subject', 'text', 'id', 'at', 'host', 'key'] as const;
/** `run`, `url`, `host` and `key` may be missing. */
export type NotificationFacts = Readonly<Partial<Record<(typeof VARIABLES)[number], string>>>;

/** Fills in every string of a text or a JSON structure, so values need no escaping. */
export async function renderNotification<T>(template: T, facts: NotificationFacts): Promise<T> {
  const liquid = await openLiquid();
  return mapStrings(template, (text) => String(liquid.parseAndRenderSync(text, facts)));
}

/** Checks all branches, so that a mistake shows when the configuration is read and not when a job fails. */
export async function notificationTemplateFault(template: unknown): Promise<string | undefined> {
  const liquid = await openLiquid();
  const used: string[] = [];
  try {
    mapStrings(template, (text) => used.push(...liquid.globalVariablesSync(text)));
  } catch (error) {
    return `is not a valid Liquid template: ${messageOf(error)}`;
  }
  const unknown = used.find((name) => !VARIABLES.some((known) => known === name));
  return unknown && `{{ ${unknown} }}: ${didYouMeanMessage('variable', unknown, VARIABLES)}`;
}

async function openLiquid(): Promise<Liquid> {
  const { Liquid } = await import('liquidjs');
  return new Liquid({ strictFilters: true, templates: {} });
}
