/** Puts the bug of `PROMISE_MUTANT` into its file as that is loaded. Through `NODE_OPTIONS`, it reaches worker threads too. */
import { registerHooks } from 'node:module';
import { applyMutant, type Mutant } from '../mutations/mutant.ts';

const mutant = JSON.parse(process.env.PROMISE_MUTANT!) as Pick<Mutant, 'file' | 'from' | 'to'>;

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (!url.endsWith(`/${mutant.file}`)) return loaded;
    const applied = applyMutant(Buffer.from(loaded.source as Buffer).toString(), mutant);
    if (applied.kind === 'stale') throw new Error(`The mutant no longer fits ${mutant.file}: ${applied.why}`);
    return { ...loaded, source: applied.source };
  },
});
