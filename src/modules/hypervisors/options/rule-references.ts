/** The projects, flavors, aggregates and hypervisors that the options of this module's jobs name. */

import type { ReportSection } from '../../../core/reports/report.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { type RuleEffect, withProjectNames } from '../../openstack/fleet/projects.ts';
import type { Reference } from '../../openstack/fleet/unmatched-settings.ts';
import type { DrainPreference } from './drain-options.ts';
import type { SiteRules } from './site-rules.ts';

export type RulesWithCloudNames = Partial<
  Pick<SiteRules, 'projects' | 'classes' | 'avoid' | 'hosts' | 'isolatedAggregates' | 'rings' | 'reinstall'>
> & { readonly pools?: readonly string[] };

/** Whether a rule with this drain policy protects its servers or permits more. One without a policy only protects. */
export function ruleEffectOf(preference: DrainPreference | undefined): RuleEffect {
  return preference === undefined || preference === 'never' || preference === 'ask' ? 'protects' : 'permits';
}

export function referencesOfRules(rules: RulesWithCloudNames): Reference[] {
  const { avoid = [], hosts = [], isolatedAggregates = [], rings = [], pools = [] } = rules;
  const aggregate = (option: string) => (name: string) =>
    ({ setting: `options.${option}`, kind: 'aggregate', name }) as const;
  const ringAggregates = rings.flatMap((ring) =>
    ring !== 'all' && 'aggregate' in ring ? ring.aggregate : [],
  );
  const flavors = rules.classes?.flatMap(({ flavor }) => flavor ?? []) ?? [];
  return [
    ...projectReferences(rules),
    ...flavors.map((name) => ({ setting: 'options.classes', kind: 'flavor', name }) as const),
    ...isolatedAggregates.map(aggregate('isolatedAggregates')),
    ...ringAggregates.map(aggregate('rings')),
    ...pools.map(aggregate('pools')),
    ...(rules.reinstall?.hosts ?? []).map(
      (name) => ({ setting: 'options.reinstall.hosts', kind: 'hypervisor or aggregate', name }) as const,
    ),
    ...avoid.map((name) => ({ setting: 'options.avoid', kind: 'hypervisor', name }) as const),
    ...hosts.map(
      (name) => ({ setting: 'options.hosts', kind: 'hypervisor', name, mayBeShort: true }) as const,
    ),
  ];
}

function projectReferences({ projects = {}, classes = [] }: RulesWithCloudNames): Reference[] {
  const project = (option: string, name: string, preference?: DrainPreference): Reference => ({
    setting: `options.${option}`,
    kind: 'project',
    name,
    // If several projects have this name, a protection covers all of them, and a permission none.
    ifShared: ruleEffectOf(preference) === 'protects' ? 'all' : 'none',
  });
  return [
    ...Object.entries(projects).map(([name, preference]) => project('projects', name, preference)),
    ...classes.flatMap((rule) =>
      rule.project === undefined ? [] : project('classes', rule.project, rule.drain),
    ),
  ];
}

/** The cloud from which to read the servers that these rules judge. It asks Keystone only if a rule names a project. */
export function cloudForRules(cloud: Cloud, rules: RulesWithCloudNames): Cloud {
  return projectReferences(rules).length === 0 ? cloud : withProjectNames(cloud);
}

export function mismatchSection(sentences: readonly string[] = []): ReportSection {
  return { key: 'settings', title: 'Check these settings', items: sentences.map((text) => ({ text })) };
}
