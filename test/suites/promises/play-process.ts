/** The process that plays one story, because a site takes over the clock of its process. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { enableCompileCache, registerHooks } from 'node:module';
import { COMPILE_CACHE_FOLDER } from '../../support/compile-cache-folder.js';
import { applyMutant } from '../mutations/mutant.ts';
import type { Order } from './play-apart.ts';

const [{ story, untilBroken, traceTo, mutant }] = (await once(process, 'message')) as [Order];
if (mutant === undefined) enableCompileCache(COMPILE_CACHE_FOLDER);
else
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (!url.endsWith(`/${mutant.file}`)) return loaded;
      const applied = applyMutant(Buffer.from(loaded.source as Buffer).toString(), mutant);
      if (applied.kind === 'stale')
        throw new Error(`The mutant no longer fits ${mutant.file}: ${applied.why}`);
      return { ...loaded, source: applied.source };
    },
  });

await import('../../../src/use-modules.ts');
const { play } = await import('./play.ts');
const { stamp } = await import('./checker/check.ts');
const lines: string[] = [];
const trace = (text: string, at = Date.now()): void =>
  void lines.push(`${stamp(at)}  ${text.replaceAll('\n', '\n    ')}\n`);
const outcome = await play(story, { untilBroken, trace }).finally(
  () => traceTo !== undefined && writeFileSync(traceTo, `${JSON.stringify(story)}\n${lines.join('')}`),
);
process.send!(outcome, () => process.exit());
