/** Source of a cloud's settings: clouds.yaml or the OS_* environment variables. */

import type { SettingFaults } from '../faults.ts';
import {
  asMap,
  type Entry,
  merge,
  type ProcessEnvironment,
  readClouds,
  readProfile,
  searchPath,
} from './clouds-yaml.ts';
import { type Source, sourceOf } from './settings-keys.ts';

export interface CloudChoice extends ProcessEnvironment {
  /** A name in clouds.yaml. Default: OS_CLOUD, then the other OS_* variables, then the only cloud in the file. */
  readonly cloud?: string;
}

/** Finds the chosen cloud. If there is none, returns undefined and adds the reason to `faults`. */
export function findSource(choice: CloudChoice, faults: SettingFaults): Source | undefined {
  const { env } = choice;
  const name = choice.cloud ?? (env['OS_CLOUD'] || undefined);
  if (name === undefined && env['OS_AUTH_URL']) return fromEnvironment(env, faults);

  const file = readClouds(choice, faults);
  const hasReportedFault = faults.lines.length > 0;
  if (file === undefined) {
    if (hasReportedFault) return undefined;
    faults.hasNoCloud = name === undefined;
    const sought = name === undefined ? 'no cloud is configured' : `cannot find ${name}`;
    faults.add(
      'cloud',
      `${sought}: there is neither a clouds.yaml nor OS_AUTH_URL (looked in ${searchPath(choice).join(', ')})`,
    );
    return undefined;
  }
  const names = [...file.clouds.keys()];
  const chosen = name ?? (names.length === 1 ? names[0] : undefined);
  const entry = chosen === undefined ? undefined : file.clouds.get(chosen);
  if (chosen !== undefined && entry !== undefined) {
    const at = (key: string) => `${file.path} clouds.${chosen}.${key}`;
    const context = { ...choice, at, faults };
    // Horizon's clouds.yaml leaves the password to the environment.
    const usesApplicationCredential = Boolean(asMap(entry['auth'])['application_credential_secret']);
    const defaults = usesApplicationCredential ? {} : { password: env['OS_PASSWORD'] };
    const whole = { ...defaults, ...withRegion(withProfile(entry, context), context) };
    return sourceOf(`cloud ${chosen} (${file.path})`, whole, at, faults);
  }
  if (!hasReportedFault) {
    const fault = chosen === undefined ? 'no cloud is selected' : `cloud ${chosen} does not exist`;
    faults.add(file.path, `${fault}; available clouds: ${names.join(', ') || 'none'}`);
  }
  return undefined;
}

function fromEnvironment(env: ProcessEnvironment['env'], faults: SettingFaults): Source {
  const variables = Object.entries(env).filter(([name]) => name.startsWith('OS_'));
  const entry = Object.fromEntries(variables.map(([name, value]) => [name.slice(3).toLowerCase(), value]));
  const at = (key: string) => `OS_${key.replace('auth.', '').toUpperCase()}`;
  return sourceOf('the cloud from the OS_* environment variables', entry, at, faults);
}

interface EntryContext extends ProcessEnvironment {
  readonly at: (key: string) => string;
  readonly faults: SettingFaults;
}

function withProfile({ profile: name, ...entry }: Entry, context: EntryContext): Entry {
  if (!name) return entry;
  const { at, faults } = context;
  const profile = typeof name === 'string' ? readProfile(name, context, faults) : undefined;
  if (profile === undefined)
    faults.add(
      at('profile'),
      'is not in clouds-public.yaml, and built-in profiles are not supported; copy the settings of the profile into this cloud',
    );
  return merge(profile ?? {}, entry);
}

/** Applies one of the listed regions with its `values`: the one in OS_REGION_NAME, or else the first. */
function withRegion({ regions, ...entry }: Entry, { env, at, faults }: EntryContext): Entry {
  const regionName = entry['region_name'];
  // Without `regions`, `region_name` may itself list several regions, separated by commas.
  const namedRegions = typeof regionName === 'string' ? regionName.split(',') : regionName;
  const listed = [regions || namedRegions || []]
    .flat()
    .map((region): Entry => (typeof region === 'string' ? { name: region } : asMap(region)));
  if (listed.length === 0) return entry;
  // If `region_name` is set beside `regions`, openstacksdk ignores it. That would reboot hypervisors of another region.
  const chosenInFile = regions && regionName;
  const chosenInEnvironment = listed.length > 1 && env['OS_REGION_NAME'];
  const wanted = chosenInFile || chosenInEnvironment;
  const region = wanted ? listed.find(({ name }) => name === wanted) : listed[0];
  if (region?.['name'] !== undefined)
    return { ...merge(entry, asMap(region['values'])), region_name: region['name'] };
  faults.add(
    at(regions ? 'regions' : 'region_name'),
    wanted ? `does not list ${JSON.stringify(wanted)}` : 'each region needs a name',
  );
  return entry;
}
