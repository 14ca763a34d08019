/** Routes generated from the definitions of operator actions. */
import { z } from 'zod';
import { actionContext, type OperatorAction } from '../actions/action.ts';
import { type App, ERROR_RESPONSES, requesterOf, type ServerContext } from './context.ts';
import { seenWith } from './own-jobs.ts';
import { Problem } from './problem.ts';

export function addActionRoute(
  app: App,
  { engine, config, ask }: ServerContext,
  action: OperatorAction,
): void {
  const { id, params, body, request: query = action.query, response: result = action.result } = action;
  const [method, path, summary] = action.route;
  const isList = result instanceof z.ZodArray;
  const response: z.ZodType = isList ? z.object({ [id]: result }) : result;
  app.route({
    method,
    url: `/api/v1${path}`,
    config: { job: action.job, filtersJobs: action.filtersJobs === true },
    schema: {
      operationId: id,
      summary,
      ...(params && { params }),
      ...(body && { body }),
      ...(query && { querystring: query }),
      response: { 200: response, ...ERROR_RESPONSES },
    },
    handler: async (request) => {
      const input = {
        ...(request.params as object),
        ...((query ? request.query : body && request.body) as object | undefined),
      };
      const requester = requesterOf(request);
      // An action with a job of its own works on the cloud, so it has to know of every run.
      const site =
        action.job === undefined ? seenWith(requester.may, { engine, config }) : { engine, config };
      const value = await ask(() => action.run(input, actionContext(site, requester, 'api')));
      const conflict = action.conflict?.(value, input);
      if (conflict !== undefined) throw new Problem('refused', conflict);
      return isList ? { [id]: value } : value;
    },
  });
}
