/** Schemas shared by job options: templates and alert matchers. */
import { z } from 'zod';
import { unknownPlaceholders } from '../names/placeholders.ts';

/** A text with the placeholders `{{ hypervisor }}` and `{{ shortname }}`. */
export const Template = template();

/** Label → regular expression for its whole value. */
export const Matchers = matchers(Template);

/** The same with `{{ address }}`, because some sites label their targets by IP address. */
export const SilenceMatchers = matchers(template('address'));

/** Rejects lists in which a name occurs twice. */
export function uniqueNames(items: readonly { readonly name: string }[], ctx: z.RefinementCtx): void {
  items.forEach(({ name }, i) => {
    if (items.findIndex((item) => item.name === name) < i)
      ctx.addIssue({ code: 'custom', path: [i, 'name'], message: `the name ${name} is already used` });
  });
}

function template(...extraPlaceholders: readonly string[]) {
  const known = [...extraPlaceholders, 'hypervisor'].map((name) => `{{ ${name} }}`).join(', ');
  return z
    .string()
    .min(1)
    .superRefine((text, ctx) => {
      for (const name of unknownPlaceholders(text).filter((unknown) => !extraPlaceholders.includes(unknown)))
        ctx.addIssue(`{{ ${name} }} is not a known placeholder; use ${known} or {{ shortname }}`);
    });
}

function matchers(value: z.ZodString) {
  return z
    .record(z.string().min(1), value)
    .refine((labels) => Object.keys(labels).length > 0, { error: 'must name at least one label' });
}
