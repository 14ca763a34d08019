/** The configured rules for deadlines, which a schedule or a run can tighten but not loosen. */

import { isSameValue } from '../../../common/option-layers.ts';
import type { Context } from '../../../core/context.ts';
import { PolicySchema, type RuleSet, whyPolicyIsRefused } from '../policy/policy.ts';
import type { PatchSettings } from './patch-options.ts';

/** Undefined if the run has the same rules, or the job is not configured with a policy that works. */
export function readOtherSiteRules({ options, optionsOf }: Context<PatchSettings>): RuleSet | undefined {
  const written = optionsOf?.('patch-compliance') ?? {};
  const site = PolicySchema.parse(written.policy ?? {});
  if (Object.keys(written).length === 0 || whyPolicyIsRefused(site) !== undefined) return undefined;
  const [configured, own] = [site, options.policy].map(({ rules, preset, kev, clockStart }) => ({
    rules,
    preset,
    kev,
    clockStart,
  }));
  return isSameValue(configured, own) ? undefined : configured;
}
