/** The repeatable flag for job options: `--option limit=2 --option hosts=[hv01,hv02]`. */
import { InvalidArgumentError, Option } from 'commander';
import type { RawOptions } from '../actions/job-options.ts';

/** Adds one `name=value` to the options before it. */
export function parseOptionFlag(typed: string, before: RawOptions = {}): RawOptions {
  const at = typed.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('Expected name=value.');
  const name = typed.slice(0, at);
  return { ...before, [name]: [...(before[name] ?? []), typed.slice(at + 1)] };
}

export function dryRunFlag(): Option {
  return new Option('--dry-run', 'change nothing; this is the default').conflicts('go');
}
