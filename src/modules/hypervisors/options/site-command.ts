/**
 * The one form in which a site gives a command of its own: the host, and the words to run there. The options `before`,
 * `checks`, `commands`, `gate.commands`, `holdOff` and `monitor` build on it, and `machine/probes/steps/run-site-command.ts` runs it.
 */
import { z } from 'zod';
import { fillPlaceholders } from '../../../common/text/placeholders.ts';
import { Template } from './option-schemas.ts';

export interface SiteCommand {
  readonly on: string;
  /** Not passed through a shell, unless it begins with `sh`, `-c`. */
  readonly run: readonly string[];
}

/** A command that may take longer than a connection lasts. */
export interface LongSiteCommand extends SiteCommand {
  readonly withinMinutes: number;
}

/** `word` decides which placeholders are allowed. */
export function commandWordsSchema(word: z.ZodString = Template) {
  return z
    .array(word, {
      error: 'must be a list of the command and its arguments, such as [ceph, osd, set, noout]',
    })
    .min(1);
}

export function siteCommand(word: z.ZodString = Template) {
  return z.strictObject({
    on: word.min(1).describe('The host on which the command runs'),
    run: commandWordsSchema(word).describe('The command and its arguments, as a list'),
  });
}

export function longSiteCommand(word: z.ZodString) {
  return siteCommand(word).extend({
    withinMinutes: z.number().positive().default(60).describe('Timeout for the command, in minutes'),
  });
}

export function shellCommand(on: string, script: string): SiteCommand {
  return { on, run: ['sh', '-c', script] };
}

/** Fills in the placeholders of its host and its words. */
export function fillCommand<Command extends SiteCommand>(
  command: Command,
  values: Readonly<Record<string, string | undefined>>,
): Omit<Command, keyof SiteCommand> & SiteCommand {
  const fill = (text: string): string => fillPlaceholders(text, values);
  return { ...command, on: fill(command.on), run: command.run.map(fill) };
}
