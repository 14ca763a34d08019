/** A BMC that speaks Redfish. Implements the `Bmc` port; three calls do not justify a library. */
import { z } from 'zod';
import { PermanentError } from '../../../../../common/errors.ts';
import { formatCount, formatList } from '../../../../../common/format.ts';
import { type JsonApiSettings, openJsonApi } from '../../../../../core/http-client/json-api.ts';
import type { Bmc } from '../bmc.ts';

/** Links are followed on the same host only, because every request carries the password. */
const Path = z.string().startsWith('/');
const Systems = z.object({ Members: z.array(z.object({ '@odata.id': Path })) });
const System = z.object({
  UUID: z.string().nullish(),
  PowerState: z.string().nullish(),
  Actions: z.object({
    '#ComputerSystem.Reset': z.object({
      target: Path,
      'ResetType@Redfish.AllowableValues': z.array(z.string()).optional(),
    }),
  }),
});

/** By power state, in order of preference. */
const RESET_TYPES = { on: ['ForceRestart', 'PowerCycle'], off: ['On', 'ForceOn'] } as const;
const TIMEOUT_MS = 60_000;

/** `settings.url` is that of the BMC, or of one system if it manages several. */
export function openRedfish(settings: JsonApiSettings): Bmc {
  const { origin, host, pathname } = new URL(settings.url);
  // iLO 4 and older Supermicro BMCs redirect to paths with a trailing slash.
  const request = openJsonApi('Redfish', {
    timeoutMs: TIMEOUT_MS,
    followsRedirects: true,
    ...settings,
    url: origin,
  });

  return {
    async status(signal) {
      const { PowerState: state, UUID: uuid } = await readSystem(signal);
      if (state !== 'On' && state !== 'Off')
        throw new PermanentError(`Redfish at ${host} reports the power state ${state ?? 'unknown'}`);
      return { power: state === 'On' ? 'on' : 'off', uuid: uuid ?? undefined };
    },

    async reset(from, signal) {
      const action = (await readSystem(signal)).Actions['#ComputerSystem.Reset'];
      const offered = action['ResetType@Redfish.AllowableValues'];
      const type = RESET_TYPES[from].find((resetType) => offered?.includes(resetType) ?? true);
      if (type === undefined)
        throw new PermanentError(
          `Redfish at ${host} supports neither ${RESET_TYPES[from].join(' nor ')}; use IPMI for this machine`,
        );
      await request({
        method: 'POST',
        path: action.target,
        body: { ResetType: type },
        answer: z.unknown(),
        signal,
      });
    },
  };

  async function readSystem(signal: AbortSignal): Promise<z.output<typeof System>> {
    const path = /\/Systems\/./.test(pathname) ? pathname : await findOnlySystem(signal);
    return request({ method: 'GET', path, answer: System, signal });
  }

  async function findOnlySystem(signal: AbortSignal): Promise<string> {
    const { Members } = await request({
      method: 'GET',
      path: '/redfish/v1/Systems',
      answer: Systems,
      signal,
    });
    const paths = Members.map((member) => member['@odata.id']);
    if (paths.length === 1) return paths[0]!;
    throw new PermanentError(
      `Redfish at ${host} manages ${formatCount(paths.length, 'system')}; add the path of this hypervisor's system to the redfish URL: ${formatList(paths, 5)}`,
    );
  }
}
