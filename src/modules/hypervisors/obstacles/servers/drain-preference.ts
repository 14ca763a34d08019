/** Drain preferences that an owner can set, in a server's metadata or with the maintenance tags of Mirantis MOSK. */
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { DRAIN_PREFERENCES, type DrainPreference } from '../../options/drain-options.ts';

/** Metadata key of a server for its owner's drain preference. */
const DRAIN_KEY = 'nightshift:drain';

const MOSK_TAG = 'openstack.lcm.mirantis.com:maintenance_action=';

/** The most cautious comes first, and wins if a server has several tags. */
const MOSK_ACTIONS = new Map<string, DrainPreference>([
  ['notify', 'ask'],
  ['live_migrate', 'live'],
  ['poweroff', 'stop'],
]);

export interface StatedPreference {
  /** Undefined if the value is invalid. */
  readonly preference: DrainPreference | undefined;
  /** Where and how it is stated: `nightshift:drain = stop`. */
  readonly says: string;
}

/** The preference on the server itself; undefined if there is none. Metadata overrides tags. */
export function ownPreferenceOf({
  metadata = {},
  tags = [],
}: Partial<Pick<Server, 'metadata' | 'tags'>>): StatedPreference | undefined {
  const inMetadata = metadata[DRAIN_KEY];
  if (inMetadata !== undefined)
    return {
      preference: DRAIN_PREFERENCES.find((preference) => preference === inMetadata),
      says: `${DRAIN_KEY} = ${inMetadata.slice(0, 40)}`,
    };
  const actions = tags.filter((tag) => tag.startsWith(MOSK_TAG)).map((tag) => tag.slice(MOSK_TAG.length));
  // An invalid tag wins over all valid ones, because it counts as a veto.
  const action =
    actions.find((value) => !MOSK_ACTIONS.has(value)) ??
    MOSK_ACTIONS.keys().find((value) => actions.includes(value));
  return action === undefined
    ? undefined
    : { preference: MOSK_ACTIONS.get(action), says: `tag ${MOSK_TAG}${action}` };
}

/** An invalid value counts as `never`, because it may be a misspelling of it. */
export function hasVeto(stated: StatedPreference | undefined): boolean {
  return stated !== undefined && (stated.preference ?? 'never') === 'never';
}

/** The values that are valid where this preference is stated. */
export function validValuesFor({ says }: StatedPreference): readonly string[] {
  return says.includes(MOSK_TAG) ? [...MOSK_ACTIONS.keys()] : DRAIN_PREFERENCES;
}
