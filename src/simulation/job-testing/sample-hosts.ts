/** Inventory for a test that lists no hosts: made up to fit the filter of a YAML job. */
import type { Json } from '../../core/engine/job.ts';
import type { InventoryHost } from '../../core/hosts/host-inventory.ts';
import { fillWords, namesUnder } from '../../core/yaml-jobs/template.ts';
import { restoreDefinition } from '../../core/yaml-jobs/yaml-job.ts';

/** `source`: the stored definition; undefined for a job in TypeScript. `fillers` replace the * in names. */
export function sampleHosts(
  source: string | undefined,
  options: unknown,
  fillers: readonly string[] = ['host1', 'host2'],
): InventoryHost[] {
  const where = source === undefined ? undefined : restoreDefinition(source).targets?.where;
  const values = new Map(
    Object.entries(options as Record<string, Json>).map(([name, value]) => [`options.${name}`, value]),
  );
  const wanted = (words: string | readonly string[] = []): string[] =>
    [words]
      .flat()
      .filter((word) => !word.startsWith('!'))
      .flatMap((word) => fillWords(word.replace(/^&/, ''), values));
  const [pattern = '*'] = wanted(where?.name);
  const names = new Set(fillers.map((name) => pattern.replaceAll('*', name)));
  return [...names].map((name) => ({
    name,
    inventories: wanted(where?.inventory),
    groups: wanted(where?.group),
    tags: wanted(where?.tag),
    vars: Object.fromEntries([
      ...namesUnder('target.vars', source).map((key) => [key, key] as const),
      ...Object.entries(where?.vars ?? {}).map(([key, words]) => [key, wanted(words)[0] ?? ''] as const),
    ]),
    access: {},
  }));
}
