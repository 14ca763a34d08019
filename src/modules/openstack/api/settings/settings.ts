/** Reads endpoint and credentials of a cloud from clouds.yaml or the OS_* environment variables. */
import { formatCount } from '../../../../common/format.ts';
import type { TlsSettings } from '../../../../core/http-client/tls.ts';
import { NO_CLOUD } from '../../fleet/no-cloud.ts';
import { type EndpointQuery, type Interface, identityV3, SERVICES, type ServiceType } from '../catalog.ts';
import { OpenStackError } from '../error.ts';
import { SettingFaults } from '../faults.ts';
import type { Credential } from '../identity.ts';
import type { Timing } from '../retry.ts';
import type { ProcessEnvironment } from './clouds-yaml.ts';
import { readCredential } from './settings-credential.ts';
import { isFalse, type Source } from './settings-keys.ts';
import { type CloudChoice, findSource } from './settings-source.ts';
import { readTls } from './settings-tls.ts';

/** Contains secrets: never log it. */
export interface OpenStackSettings extends TlsSettings {
  /** Name for errors: `cloud prod (/etc/openstack/clouds.yaml)`. */
  readonly name: string;
  /** Keystone v3, without a trailing slash. */
  readonly authUrl: string;
  readonly credential: Credential;
  /** Called before each login; its result replaces `credential`. */
  readonly currentCredential?: () => Credential;
  readonly region?: string;
  readonly interface: EndpointQuery['interface'];
  /** How single services are looked up in the catalog, where that differs. */
  readonly lookups?: { readonly [S in ServiceType]?: Partial<EndpointQuery> };
  /** Override the endpoints in the catalog. */
  readonly endpoints: { readonly [S in ServiceType]?: string };
  /** Keys that are set, but have no effect on Nightshift. */
  readonly unused?: readonly string[];
  /** False: never call Neutron, even if it is in the catalog. */
  readonly hasNetwork?: boolean;
  readonly timing?: Partial<Timing>;
}

/**
 * Reads the settings and the files they refer to. Throws one permanent OpenStackError that lists all faults with file and
 * key.
 */
export function readOpenStackSettings(given: CloudChoice): OpenStackSettings {
  // The shell keeps the CR at the end of each line of an openrc file that was saved on Windows.
  const variables = Object.entries(given.env).map(
    ([name, value]) => [name, value?.replace(/\r$/, '')] as const,
  );
  const choice = { ...given, env: Object.fromEntries(variables) };
  const faults = new SettingFaults();
  const source = findSource(choice, faults);
  const settings = source && build(source, choice, faults);
  const { lines } = faults;
  if (settings !== undefined && lines.length === 0) return settings;
  const error = new SettingsError(source?.name ?? 'OpenStack', lines, faults.hints);
  throw faults.hasNoCloud ? Object.assign(error, { code: NO_CLOUD }) : error;
}

export class SettingsError extends OpenStackError {
  /** One line for each error, and then for each hint. */
  readonly details: readonly string[];

  constructor(where: string, errors: readonly string[], hints: Iterable<string>) {
    const details = [...errors, ...hints];
    super([`${where}: ${formatCount(errors.length, 'error')} in its settings`, ...details].join('\n  '), {
      retryable: false,
    });
    this.details = details;
  }
}

function build(
  source: Source,
  environment: ProcessEnvironment,
  faults: SettingFaults,
): OpenStackSettings | undefined {
  const authUrl = readAuthUrl(source, faults);
  const credential = readCredential(source, faults);
  const face = readInterface(source, 'interface', faults) ?? 'public';
  const tls = readTls(source, environment, faults);
  const region = source.get('region_name');
  const endpoints = perService((service) => readUrl(source, `${service}_endpoint_override`, faults));
  const lookups = perService((service) => readLookup(source, service, faults));
  const hasNetwork = !isFalse(source.get('has_network'));
  // Nearly every file asks for Identity v3, which is what Nightshift uses.
  const unused = source
    .unread()
    .filter((key) => key !== 'identity_api_version' || !source.get(key)?.startsWith('3'));
  if (authUrl === undefined || credential === undefined) return undefined;
  return {
    name: source.name,
    authUrl,
    credential,
    interface: face,
    ...(region !== undefined && { region }),
    ...tls,
    endpoints,
    ...(Object.keys(lookups).length > 0 && { lookups }),
    ...(!hasNetwork && { hasNetwork }),
    ...(unused.length > 0 && { unused }),
  };
}

function perService<T>(read: (service: ServiceType) => T | undefined): { [S in ServiceType]?: T } {
  return Object.fromEntries(
    SERVICES.map((service) => [service, read(service)] as const).filter(([, value]) => value !== undefined),
  );
}

function readLookup(
  source: Source,
  service: ServiceType,
  faults: SettingFaults,
): Partial<EndpointQuery> | undefined {
  const face = readInterface(source, `${service}_interface`, faults);
  const [region, type, name] = ['region_name', 'service_type', 'service_name'].map((key) =>
    source.get(`${service}_${key}`),
  );
  const lookup = {
    ...(face && { interface: face }),
    ...(region && { region }),
    ...(type && { type }),
    ...(name && { name }),
  };
  return Object.keys(lookup).length > 0 ? lookup : undefined;
}

function readAuthUrl(source: Source, faults: SettingFaults): string | undefined {
  if (source.get('auth.auth_url') === undefined) {
    faults.add(source.at('auth.auth_url'), 'is missing');
    return undefined;
  }
  const url = readUrl(source, 'auth.auth_url', faults);
  if (url === undefined) return undefined;
  if (url.endsWith('/v2.0')) {
    faults.add(
      source.at('auth.auth_url'),
      'OpenStack has removed Identity v2.0; use the URL that ends with /v3',
    );
    return undefined;
  }
  return identityV3(url);
}

function readUrl(source: Source, key: string, faults: SettingFaults): string | undefined {
  const value = source.get(key);
  if (value === undefined) return undefined;
  if (/^https?:$/.test(URL.parse(value)?.protocol ?? '')) return value.replace(/\/+$/, '');
  faults.add(source.at(key), `${JSON.stringify(value)} is not a valid http or https URL`);
  return undefined;
}

function readInterface(
  source: Source,
  key: string,
  faults: SettingFaults,
): EndpointQuery['interface'] | undefined {
  const faces = source.list(key).flatMap((written): Interface[] => {
    const face = written.replace(/URL$/, '');
    if (face === 'public' || face === 'internal' || face === 'admin') return [face];
    faults.add(source.at(key), `${face} is not one of public, internal, admin`);
    return [];
  });
  return faces.length > 1 ? faces : faces[0];
}
