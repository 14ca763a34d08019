/** Alerts and silences of an Alertmanager (API v2). Implements the `Alertmanager` port. */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { compareText } from '../../common/text/compare-text.ts';
import { shellQuote } from '../../common/text/shell-quote.ts';
import { HttpError } from '../http-client/error.ts';
import { type JsonApiSettings, openJsonApi } from '../http-client/json-api.ts';
import type { Alertmanager, Matchers } from './monitoring.ts';

const Alerts = z.array(z.object({ labels: z.record(z.string(), z.string()), startsAt: z.string() }));

const Matcher = z.object({
  name: z.string(),
  value: z.string(),
  isRegex: z.boolean(),
  isEqual: z.boolean().default(true),
});

const Silences = z.array(
  z.object({
    id: z.string(),
    createdBy: z.string(),
    endsAt: z.iso.datetime({ offset: true }).transform((time) => new Date(time)),
    startsAt: z.string(),
    matchers: z.array(Matcher),
    status: z.object({ state: z.enum(['active', 'pending', 'expired']) }),
  }),
);
type ListedSilence = z.output<typeof Silences>[number];

/** Sends no request before the first call. */
export function openAlertmanager(settings: JsonApiSettings): Alertmanager {
  const request = openJsonApi('Alertmanager', settings);

  /** `createdBy` holds the mark, which neither people nor other runs use. */
  async function unexpired(mark: string): Promise<ListedSilence[]> {
    const all = await request({ method: 'GET', path: '/api/v2/silences', answer: Silences });
    return all.filter(({ createdBy, status }) => createdBy === mark && status.state !== 'expired');
  }

  return {
    async alerts(matchers) {
      const filters = Object.entries(matchers).map(([label, value]) => `${label}=~${JSON.stringify(value)}`);
      const query = [
        ...['active=true', 'silenced=false', 'inhibited=false'].map((each) => each.split('=')),
        ...filters.map((filter) => ['filter', filter]),
      ] as [string, string][];
      const alerts = await request({ method: 'GET', path: '/api/v2/alerts', query, answer: Alerts });
      return alerts.map(({ labels, startsAt }) => ({
        name: labels['alertname'] ?? 'an alert without a name',
        labels,
        since: startsAt,
      }));
    },

    async silence({ mark, matchers, until }) {
      const wanted = toMatchers(matchers);
      const known = (await unexpired(mark)).find((each) => isDeepStrictEqual(sorted(each.matchers), wanted));
      if (known !== undefined && known.endsAt >= until) return known.endsAt;
      await request({
        method: 'POST',
        path: '/api/v2/silences',
        body: {
          // With an id, Alertmanager extends that silence; without one, it creates a new silence.
          ...(known === undefined ? {} : { id: known.id }),
          matchers: wanted,
          startsAt: known?.startsAt ?? new Date().toISOString(),
          endsAt: until.toISOString(),
          createdBy: mark,
          comment:
            'Nightshift has taken this hypervisor out of service, and will end this silence when the hypervisor has passed its checks.',
        },
        answer: z.object({ silenceID: z.string() }),
      });
      return until;
    },

    async expire(mark) {
      const silences = await unexpired(mark);
      for (const { id } of silences) await end(id);
      return silences.length;
    },

    async expireCommands(mark) {
      const amtool = `amtool --alertmanager.url=${shellQuote(settings.url)} silence`;
      return [`${amtool} expire $(${amtool} query --quiet --created-by=${shellQuote(mark)})`];
    },
  };

  /** A silence that Alertmanager no longer knows counts as ended. */
  async function end(id: string): Promise<void> {
    try {
      await request({ method: 'DELETE', path: `/api/v2/silence/${id}`, answer: z.unknown() });
    } catch (error) {
      if (!(error instanceof HttpError) || error.status !== 404) throw error;
    }
  }
}

function toMatchers(matchers: Matchers): ListedSilence['matchers'] {
  return sorted(
    Object.entries(matchers).map(([name, value]) => ({ name, value, isRegex: true, isEqual: true })),
  );
}

/** Alertmanager does not keep the order of matchers. */
function sorted(matchers: ListedSilence['matchers']): ListedSilence['matchers'] {
  return matchers
    .map(({ name, value, isRegex, isEqual }) => ({ name, value, isRegex, isEqual }))
    .toSorted((a, b) => compareText(a.name, b.name));
}
