/** Routes that control runs (cancel, kill, resume, decide, approve) and the mode (freeze, halt, thaw). */
import type { z } from 'zod';
import { AnsweredSchema, ModeSchema, RunSchema } from '../engine/records.ts';
import type { Actor } from '../engine/run-control.ts';
import { ReasonBody } from '../operator-actions/action.ts';
import { type App, ERROR_RESPONSES, type ServerContext, userOf } from './context.ts';
import { findRun, isValidRunId, runNotFound } from './find-run.ts';
import { Problem } from './problem.ts';
import { ApprovalBody, DecisionBody, RunParams } from './schemas.ts';

/** An operation on a run: last part of its path, summary, and schema of the body. */
interface Operation<Body> {
  readonly name: string;
  readonly summary: string;
  readonly body: Body;
}

type ReasonSchema = z.ZodType<Pick<Actor, 'why'>>;

export function addRunControlRoutes(app: App, context: ServerContext): void {
  const { engine, ask } = context;

  /** Declares a route that changes a run and responds with its new state. */
  function addOperation<Body extends ReasonSchema>(
    { name, summary, body }: Operation<Body>,
    act: (id: string, request: z.output<Body> & Actor) => Promise<unknown>,
  ): void {
    app.route({
      method: 'POST',
      url: `/api/v1/runs/:id/${name}`,
      schema: {
        operationId: `${name}Run`,
        summary,
        params: RunParams,
        body,
        response: { 200: RunSchema, ...ERROR_RESPONSES },
      },
      handler: async (request) => {
        const { id } = await findRun(context, request.params.id);
        const change = { ...(request.body as z.output<Body>), by: userOf(request) };
        await ask(() => act(id, change));
        return findRun(context, id);
      },
    });
  }

  addOperation(
    { name: 'cancel', summary: 'Stop a run gracefully: clean up, then end', body: ReasonBody },
    (id, actor) => engine.control.cancel(id, actor),
  );
  addOperation(
    { name: 'kill', summary: 'Kill a run immediately, without cleanup', body: ReasonBody },
    (id, actor) => engine.control.kill(id, actor),
  );
  addOperation(
    { name: 'resume', summary: 'Resume a run from its last completed step', body: ReasonBody },
    (id, actor) => engine.control.resume(id, actor),
  );
  addOperation(
    {
      name: 'decide',
      summary: 'Tell whether a step with unknown outcome took effect, and continue the run',
      body: DecisionBody,
    },
    (id, { value, ...decision }) =>
      engine.control.decide(id, { ...decision, ...(value === undefined ? {} : { value }) }),
  );
  app.route({
    method: 'POST',
    url: '/api/v1/runs/:id/approve',
    schema: {
      operationId: 'approveRun',
      summary:
        'Answer a question of a run, even before it is asked or the run exists; the first answer counts',
      params: RunParams,
      body: ApprovalBody,
      response: { 200: AnsweredSchema, ...ERROR_RESPONSES },
    },
    handler: async (request) => {
      const { id } = request.params;
      const [job = ''] = id.split('~');
      if (!isValidRunId(id) || !engine.jobs.has(job)) throw runNotFound(engine, id);
      const answer = { ...request.body, by: userOf(request) };
      const first = await ask(() => engine.control.approve(id, answer));
      if (first.answer === answer.answer) return first;
      throw new Problem(
        'refused',
        `${first.by} has already answered ${first.answer} (${first.why}), and the first answer counts`,
      );
    },
  });

  for (const [name, mode, summary] of [
    ['freeze', 'freeze', 'Pause all disruptive actions; cleanup continues'],
    ['halt', 'halt', 'Like freeze, and abort migrations in progress'],
    ['thaw', '', 'End a freeze or halt'],
  ] as const) {
    app.route({
      method: 'POST',
      url: `/api/v1/${name}`,
      schema: {
        operationId: name,
        summary,
        body: ReasonBody,
        response: { 200: ModeSchema, ...ERROR_RESPONSES },
      },
      handler: (request) =>
        ask(async () => {
          await engine.control.setMode(mode, { by: userOf(request), why: request.body.why });
          return engine.control.mode();
        }),
    });
  }
}
