/** Routes of the web console. GET never changes anything; every POST must come from a page of this console. */

import formBody from '@fastify/formbody';
import { outputIndexReader } from '../actions/output-index.ts';
import type { App, ServerContext } from '../http/context.ts';
import { Problem } from '../http/problem.ts';
import { contributions } from '../module-api/contributions.ts';
import { scriptMasker } from '../yaml-jobs/shown-scripts.ts';
import { writeCookie } from './access/cookies.ts';
import { assertCsrfToken, assertSameOrigin } from './access/identify.ts';
import { addOidcRoutes } from './access/oidc-sign-in.ts';
import { addSignInRoutes } from './access/sign-in.ts';
import { addAssetRoutes } from './assets.ts';
import { isFromBrowser, sendErrorPage, sendUnknownPage } from './error-pages.ts';
import { allForms } from './forms/all-forms.ts';
import { addFormRoutes } from './forms/form-routes.ts';
import { inventoryReader } from './inventory.ts';
import { addEventRoute } from './live.ts';
import { MANUAL_PAGES } from './manual/routes.ts';
import { outputText } from './output/plain-text.ts';
import { overviewReader } from './overview.ts';
import { pageFilters } from './own-pages.ts';
import { formValuesOf } from './parts/form-values.ts';
import { FILTERING_PAGE, PAGE, redirect, sendDownload, sendPage } from './respond.ts';
import { activityCsv, activityPage } from './views/activity.ts';
import { jobPage, jobsPage } from './views/jobs.ts';
import { runPage } from './views/run.ts';
import { logDownload } from './views/run-log.ts';
import { runsCsv, runsPage } from './views/runs.ts';
import { searchPage } from './views/search.ts';
import { morePage, settingsPage, THEMES } from './views/settings.ts';
import { needsPage, tonightPage } from './views/tonight.ts';
import { whyPage } from './views/why.ts';
import { type ConsoleContext, onJobClock, type PageHandler, visitOf } from './visit.ts';

const MODULES = await contributions('pages');

export const PAGES: Readonly<Record<string, PageHandler>> = {
  '/': tonightPage,
  '/needs': needsPage,
  '/runs': runsPage,
  '/runs.csv': runsCsv,
  '/runs/:id': runPage,
  '/runs/:id/log': logDownload,
  '/runs/:id/output': outputText,
  '/jobs': jobsPage,
  '/jobs/:name': (visit) => jobPage(visit),
  ...Object.assign({}, ...MODULES.map(({ pages }) => pages)),
  '/activity': activityPage,
  '/activity.csv': activityCsv,
  '/settings': settingsPage,
  ...MANUAL_PAGES,
  '/search': searchPage,
  '/why': onJobClock(whyPage),
  '/more': morePage,
};

export async function addConsole(server: App, serverContext: ServerContext): Promise<void> {
  const { engine, config, limits } = serverContext;
  // A slow vault or inventory leaves enough time for the rest of a page.
  const waitMs = limits.answerMs / 3;
  const context = {
    ...serverContext,
    modules: MODULES,
    pendingStarts: new Map(),
    readOverview: overviewReader(engine, config, await contributions('overview')),
    readInventory: inventoryReader(config, waitMs),
    readOutputIndex: outputIndexReader(engine.logs),
    maskScripts: scriptMasker(config, waitMs),
  };
  // In a plugin, so that the API keeps its own body parser and error handler.
  await server.register(async (app: App) => {
    app.removeAllContentTypeParsers();
    await app.register(formBody);
    app.setErrorHandler((error, _, reply) => sendErrorPage(error, reply, context));
    app.addHook('preHandler', async (request) => {
      if (request.method !== 'POST') return;
      assertSameOrigin(request, config);
      if (request.routeOptions.config.console !== 'public') assertCsrfToken(request);
    });

    addAssetRoutes(app);
    addSignInRoutes(app, context);
    if (config.http.oidc) addOidcRoutes(app, context, config.http.oidc);
    addEventRoute(app, context);
    addPageRoutes(app, context);
    addFormRoutes(app, context, await allForms());
    app.post('/theme', FILTERING_PAGE, ({ body }, reply) => {
      writeCookie(
        reply,
        config,
        'theme',
        THEMES.find((theme) => theme === formValuesOf(body).theme),
      );
      return redirect(reply, config, '/settings');
    });
  });
}

/** Must be added before authentication, which would ask a browser for a bearer token. */
export function answerUnknownPages(server: App, { config }: ServerContext): void {
  const known = Object.keys(PAGES).filter((path) => !/[:.]/.test(path));
  server.addHook('onRequest', async (request, reply) => {
    if (request.is404 && isFromBrowser(request) && !request.url.startsWith('/api/'))
      return sendUnknownPage(reply, config, known);
  });
}

function addPageRoutes(app: App, context: ConsoleContext): void {
  for (const [path, handler] of Object.entries(PAGES))
    app.get(path, pageFilters(path) ? FILTERING_PAGE : PAGE, async (request, reply) => {
      const ended = new AbortController();
      reply.raw.once('close', () => ended.abort(new Problem('faulty-request', 'The request has ended')));
      const visit = await visitOf(request, context);
      const result = await context.ask(() => handler(visit, ended.signal));
      if ('body' in result) return sendPage(reply, visit, result);
      if ('redirect' in result) return redirect(reply, context.config, result.redirect);
      return sendDownload(reply, result);
    });
}
