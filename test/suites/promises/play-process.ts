/** The process that plays one story after another. A site takes over the clock of its process. */
import '../../../src/use-modules.ts';
import { on } from 'node:events';
import { writeFileSync } from 'node:fs';
import { stamp } from './checker/check.ts';
import { type Outcome, play } from './play.ts';
import type { Order } from './play-apart.ts';

// The site's Redis would outlive this process.
const interruption = new AbortController();
for (const event of ['SIGINT', 'SIGTERM', 'disconnect']) process.once(event, () => interruption.abort());
const { signal } = interruption;

function carryOut({ story, untilBroken, untilTime, traceTo }: Order): Promise<Outcome> {
  const lines: string[] = [];
  const trace = (text: string, at = Date.now()): void =>
    void lines.push(`${stamp(at)}  ${text.replaceAll('\n', '\n    ')}\n`);
  return play(story, { untilBroken, untilTime, trace, signal }).finally(
    () => traceTo !== undefined && writeFileSync(traceTo, `${JSON.stringify(story)}\n${lines.join('')}`),
  );
}

for await (const [order] of on(process, 'message', { close: ['SIGINT', 'SIGTERM', 'disconnect'] }))
  process.send!(await carryOut(order as Order));
process.exit();
