/** The whole output of a run, a host or a step as plain text. */
import { Readable } from 'node:stream';
import { OutputReader, type OutputSelection } from '../../actions/run-output.ts';
import { findRunDetails } from '../../http/find-run.ts';
import { link } from '../parts/blocks.ts';
import type { Html } from '../parts/html.ts';
import { type LinkQuery, pathTo, withQuery } from '../parts/links.ts';
import type { ConsoleDownload, Visit } from '../visit.ts';

export function outputPath(run: string, query: LinkQuery): string {
  return withQuery(`${pathTo('runs', run)}/output`, query);
}

export function outputLink(run: string, label: string, { host, step }: OutputSelection = {}): Html {
  return link(outputPath(run, { host, step }), label);
}

export async function outputText(visit: Visit): Promise<ConsoleDownload> {
  const { id } = await findRunDetails(visit, visit.params.id ?? '');
  const { host, step, download } = visit.query;
  const text = orRemark(new OutputReader(visit.engine, id, { host, step }).read());
  const name = [id, host, step]
    .filter(Boolean)
    .join('-')
    .replaceAll(/[^\w.~-]/g, '_');
  return {
    ...(download !== undefined && { fileName: `${name}.txt` }),
    type: 'text/plain; charset=utf-8',
    content: Readable.from(text, { objectMode: false }),
  };
}

/** An empty page would look like a fault. */
async function* orRemark(pieces: AsyncIterable<string>): AsyncGenerator<string> {
  let isEmpty = true;
  for await (const piece of pieces) {
    isEmpty = false;
    yield piece;
  }
  if (isEmpty) yield 'nightshift: there is no output\n';
}
