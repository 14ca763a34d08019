/** Routes generated from the definitions of operator actions. */
import { z } from 'zod';
import type { OperatorAction } from '../operator-actions/action.ts';
import { type App, ERROR_RESPONSES, type ServerContext, userOf } from './context.ts';

export function addActionRoute(
  app: App,
  { engine, config, ask }: ServerContext,
  action: OperatorAction,
): void {
  const { id, params, body, result } = action;
  const [method, path, summary] = action.route;
  const isList = result instanceof z.ZodArray;
  const response: z.ZodType = isList ? z.object({ [id]: result }) : result;
  app.route({
    method,
    url: `/api/v1${path}`,
    schema: {
      operationId: id,
      summary,
      ...(params && { params }),
      ...(body && { body }),
      response: { 200: response, ...ERROR_RESPONSES },
    },
    handler: async (request) => {
      const input = { ...(request.params as object), ...(request.body as object | undefined) };
      const context = { control: engine.control, config, by: userOf(request), zone: config.timezone };
      const value = await ask(() => action.run(input, { ...context, now: new Date() }));
      return isList ? { [id]: value } : value;
    },
  });
}
