/** What a page of the console receives and returns. */

import type { FastifyRequest } from 'fastify';
import { type ActionContext, actionContext } from '../actions/action.ts';
import type { OutputIndex } from '../actions/output-index.ts';
import type { ServerContext, Visitor } from '../http/context.ts';
import { seenWith } from '../http/own-jobs.ts';
import { readsEverything } from '../http/permissions.ts';
import type { MaskScripts } from '../yaml-jobs/shown-scripts.ts';
import type { ReadInventory } from './inventory.ts';
import { readNeedsOfJobs } from './needs.ts';
import type { Overview } from './overview.ts';
import { type FormValues, formValuesOf } from './parts/form-values.ts';
import type { HtmlContent } from './parts/html.ts';

/** `console-module.ts` adds the list of modules, and `confirmed-start.ts` the starts that are waiting. */
export interface ConsoleContext extends ServerContext {
  readonly readOverview: () => Promise<Overview>;
  readonly readInventory: ReadInventory;
  readonly readOutputIndex: (run: string) => Promise<OutputIndex>;
  readonly maskScripts: MaskScripts;
}

/** One request by somebody who is authenticated. It can be passed to operator actions as their context. */
export interface Visit extends ConsoleContext, ActionContext {
  readonly visitor: Visitor;
  readonly path: string;
  readonly params: FormValues;
  readonly query: FormValues;
  readonly overview: Overview;
}

export interface ConsolePage {
  readonly title: string;
  readonly body: HtmlContent;
  /** What was entered into a form of the page cannot be used, so the status is 422. */
  readonly isRefusal?: boolean;
  /** The content is not updated live, because it is being confirmed or is the response to a form. */
  readonly isStatic?: boolean;
  /** The content comes only from tables and the configuration, so the steps of a run do not update it. */
  readonly showsOnlyTables?: boolean;
  /** The runs whose new log lines update the page. */
  readonly growingLogs?: readonly string[];
}

export interface ConsoleDownload {
  /** Without it, the browser shows the content instead of saving it. */
  readonly fileName?: string;
  readonly type: string;
  readonly content: string | Buffer | NodeJS.ReadableStream;
}

/** `ended` aborts when nobody is waiting for the page any more. */
export type PageHandler = (
  visit: Visit,
  ended: AbortSignal,
) => Promise<ConsolePage | ConsoleDownload | { readonly redirect: string }>;

export async function visitOf(request: FastifyRequest, whole: ConsoleContext): Promise<Visit> {
  const { visitor, url, params, query } = request;
  if (visitor === undefined) throw new Error('an anonymous request passed authentication');
  const context = readsEverything(visitor.may) ? whole : ofOwnJobs(seenWith(visitor.may, whole));
  return {
    ...context,
    ...actionContext(context, visitor, 'console'),
    visitor,
    path: url.split('?', 1)[0]!,
    params: formValuesOf(params),
    query: formValuesOf(query),
    overview: await context.ask(context.readOverview),
  };
}

/** For an engine that has only the visitor's jobs. Modules keep only what they say about one run or job in its forms. */
function ofOwnJobs(context: ConsoleContext): ConsoleContext {
  return {
    ...context,
    modules: context.modules.map(({ describeWork, derivedOptions, acts }) => ({
      describeWork,
      derivedOptions,
      acts,
    })),
    async readOverview() {
      const [overview, open] = await Promise.all([context.readOverview(), context.engine.runs.open()]);
      return {
        ...overview,
        open: new Map(open.map((run) => [run.id, run])),
        needs: await readNeedsOfJobs(context, open),
        summaries: [],
        unusedJobs: new Set(),
      };
    },
  };
}

/** Findings have the times of the clock that jobs see, which may be simulated. */
export function onJobClock(handler: PageHandler): PageHandler {
  return (visit, ended) => handler({ ...visit, now: visit.engine.clock.now() }, ended);
}
