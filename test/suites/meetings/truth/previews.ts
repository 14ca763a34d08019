/** Previews: an outage or a retirement moves and stops the servers that its preview has named, and no others. */
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { logged } from '../../promises/checker/check.ts';
import { shutdowns } from '../../promises/checker/harm.ts';
import type { Site } from '../../promises/site/site.ts';
import type { Look } from './look.ts';

const RUNS = '/jobs/drain-hypervisor/runs';

interface Request {
  readonly options: { readonly hypervisor: string; readonly from?: string; readonly by?: string };
}

interface Preview extends Request {
  readonly at: number;
  readonly sections: readonly { readonly key: string }[];
}

const PREVIEWS = new WeakMap<Site, Preview[]>();

/** The operators of this site read a preview before each maintenance. Nothing else may move servers on its hosts. */
export function previewFirst(site: Site): void {
  const ask = site.ask.bind(site);
  site.ask = async (method, path, body = {}) => {
    if (path !== RUNS) return ask(method, path, body);
    const { options } = body as Request;
    await ask(method, path, { options });
    await site.passUntil(site.world.now + 2 * MINUTE_MS);
    const { runs } = await site.readJson<{ runs: { id: string; acting: boolean }[] }>(
      '/runs?job=drain-hypervisor',
    );
    const { id } = runs.find(({ acting }) => !acting)!;
    const { report } = await site.readJson<{ report: Pick<Preview, 'sections'> }>(`/runs/${id}`);
    PREVIEWS.getOrInsert(site, []).push({ options, at: site.world.now, sections: report.sections });
    return ask(method, path, body);
  };
}

export function* previews({ site, now }: Look): Iterable<string> {
  for (const { options, at, sections } of PREVIEWS.get(site) ?? []) {
    const date = Date.parse(`${options.from ?? options.by}Z`);
    if (now < date) continue;
    const isPart = (time: number, host: string) =>
      at <= time && time <= date && options.hypervisor.includes(host);
    const done = {
      moves: logged(site, 'moved').flatMap((one) => (isPart(one.at, one.from) ? one.server : [])),
      stops: shutdowns(site).flatMap((one) => (isPart(one.at, one.hypervisor) ? one.server : [])),
    };
    for (const [key, servers] of Object.entries(done)) {
      const named = new Set(
        JSON.stringify(sections.find((one) => one.key === key) ?? '').match(/\bvm-[\w-]+/g),
      );
      if (named.symmetricDifference(new Set(servers)).size > 0)
        yield `the preview for ${options.hypervisor} named the ${key} of [${[...named].join()}], but there were those of [${servers.join()}]`;
    }
  }
}
