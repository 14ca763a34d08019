/** Exports an inventory of a configured cloud, with the site's rules for moving servers. */

import { z } from 'zod';
import { checkConfig } from '../../../core/installation/check-config.ts';
import { splitIntoLayers } from '../../hypervisors/options/drain-rule-layers.ts';
import { inheritedRules } from '../../hypervisors/options/inherited-rules.ts';
import { cloudForRules } from '../../hypervisors/options/rule-references.ts';
import { configuredRules, readSiteRules } from '../../hypervisors/options/site-rules.ts';
import { openReadOnlyCloud } from '../../openstack/clients/open-cloud.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { readResizeSources } from '../../openstack/fleet/resize-sources.ts';
import { withObstacles } from '../fleet-obstacles.ts';
import { type Snapshot, type SnapshotRules, snapshotOf } from '../fleet-snapshot.ts';
import { defragmentSettings, snapshotRules } from '../steps/defragment-options.ts';

/** The job whose options define which servers may move, and where to. */
export const RULES_OF = 'defragment-hypervisors';

/**
 * Reads the cloud named `name` in the configuration at `path`. Default: the cloud that jobs work on. Uses no Redis
 * and changes nothing. Throws `ConfigError`, `UserError` for an unknown name, and errors of the cloud.
 */
export async function exportFleet(path: string | undefined, name: string | undefined): Promise<Snapshot> {
  const config = await checkConfig(path);
  const optionsOf = (job: string) => config.jobs[job]?.options ?? {};
  const [site, own] = [configuredRules({ optionsOf }), optionsOf(RULES_OF)];
  const inherited = inheritedRules(site, Object.keys(defragmentSettings), own);
  const rules = z.object(defragmentSettings).parse({ ...own, ...inherited });
  const options = { ...rules, ruleLayers: splitIntoLayers([readSiteRules({ optionsOf }), rules]) };
  const cloud = cloudForRules(await openReadOnlyCloud(config, name), options);
  return readFleetFile(cloud, name ?? 'main', snapshotRules(options));
}

export async function readFleetFile(cloud: Cloud, name: string, rules: SnapshotRules): Promise<Snapshot> {
  const live = await cloud.fleet();
  const { fleet, leftOut } = snapshotOf(live, name, rules);
  const resizedFrom = await readResizeSources(cloud, live);
  return { fleet: withObstacles(fleet, { live, policy: rules.policy, resizedFrom }), leftOut };
}
