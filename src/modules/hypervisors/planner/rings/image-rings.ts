/**
 * The rings of a new QEMU in the hosts' containers. They are the site's ordinary rings, in which a drain takes the place of
 * a reboot, and guests count wherever they have arrived.
 */

import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { ANYWHERE } from '../../../openstack/fleet/migration-compatibility.ts';
import { asImageUpdate, type Image, isImage, listVersions } from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import type { ImageDrain, WatchedMachine } from '../../tables/watched-machines.ts';
import type { Exclusions } from '../exclusions.ts';
import { combineRollouts, limitByBoots } from './combine-rings.ts';
import { limitByRollout, type RolloutRule } from './kind-rings.ts';
import type { RingInput, RingSettings } from './rollout-progress.ts';

/** By hypervisor. */
type Images = ReadonlyMap<string, Image | undefined>;

/** A hypervisor must pass the rings of what its reboot brings, and those of the image that its drain rolls out. */
export function limitByAllRings(settings: RingSettings, input: RingInput): RolloutRule {
  const needs = Object.entries(input.needs);
  const images = new Map(needs.map(([name, need]) => [name, need.need === 'yes' ? need.image : undefined]));
  if (!images.values().some((image) => image?.hasOlderGuests)) return limitByBoots(settings, input);
  const withoutImages = needs.map(([name, need]) => [name, { ...need, image: undefined }] as const);
  const ofBoots = limitByBoots(settings, { ...input, needs: Object.fromEntries(withoutImages) });
  const ofImages = limitByRollout(settings, asDrains(input, images));
  return { ...combineRollouts(ofBoots, ofImages), forWaits: ofBoots.forWaits };
}

/** For work that reboots nothing: the hypervisors whose guests may not be moved yet. The first in `images` take the free places. */
export function listHeldForImage(
  settings: RingSettings,
  {
    fleet,
    exclusions,
    images,
  }: { readonly fleet: Fleet; readonly exclusions: Exclusions; readonly images: Images },
): string[] {
  const ready = [...images.keys()];
  const input = {
    ...exclusions,
    fleet,
    ready,
    needs: {},
    lost: [],
    sources: [],
    reach: ANYWHERE,
    underWay: [],
  };
  const rings = limitByRollout(settings, asDrains(input, images));
  return ready.filter((name) => {
    const isHeld = rings.whyNot({ name }) !== undefined;
    if (!isHeld) rings.take({ name });
    return isHeld;
  });
}

/**
 * The input as the rings of an image see it. A hypervisor that has sent some of its guests has its place, and may send the
 * others. What becomes of a drained hypervisor says nothing about the image.
 */
function asDrains(input: RingInput, images: Images): RingInput {
  const drains = new Map(
    input.fleet.hypervisors.flatMap(({ name }) => findDrain(name, input).map((drain) => [name, drain])),
  );
  const waiting = [...images].flatMap(([name, image]) =>
    image?.hasOlderGuests && drains.get(name)?.version !== image.version
      ? [[name, asNeed(image)] as const]
      : [],
  );
  const needs = Object.fromEntries(waiting);
  const hypervisors = input.fleet.hypervisors.map((host) => ({ ...host, up: true, disabled: undefined }));
  return {
    ...input,
    fleet: { ...input.fleet, hypervisors },
    needs,
    records: Object.fromEntries(drains.entries().map(([name, drain]) => [name, asRecord(drain)])),
    machines: Object.fromEntries(drains.entries().map(([name, drain]) => [name, asMachine(drain)])),
    ready: input.ready.filter((name) => name in needs),
    underWay: input.underWay.filter((name) => name in needs),
    sources: [],
    lost: [],
  };
}

/** A forecast has only the records of the reboots that it projects. */
function findDrain(name: string, { machines, records }: RingInput): ImageDrain[] {
  const record = records[name];
  const projected = record && listVersions(record).find(isImage);
  if (record && projected) return [{ version: projected, at: record.at }];
  const stored = machines[name]?.imageDrain;
  return stored ? [stored] : [];
}

function asNeed({ version }: Image): RebootNeed {
  const { kernel, brings } = asImageUpdate(version);
  return { need: 'yes', why: version, bootId: '', running: kernel, next: kernel, brings };
}

function asRecord({ version, at }: ImageDrain): RebootRecord {
  return { ...asImageUpdate(version), at, verdict: Verdict.rebooted, why: '', run: '', took: [] };
}

function asMachine({ version, at }: ImageDrain): WatchedMachine {
  const watch = { kind: 'hypervisor', since: at, run: '', services: [], crashes: [] } as const;
  return { boot: { ...asImageUpdate(version), ...watch, earlierGuests: [{ from: at, until: Infinity }] } };
}
