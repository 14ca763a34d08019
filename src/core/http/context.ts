/** Context of the HTTP routes: engine, configuration, log and limits. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type {
  FastifyBaseLogger,
  FastifyInstance,
  FastifyRequest,
  FastifyTypeProvider,
  RawServerDefault,
} from 'fastify';
import type { z } from 'zod';
import type { Requester } from '../config/access.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import type { Log } from '../engine/job.ts';
import type { ConsoleSession } from '../engine/sessions.ts';
import type { RequestLimits } from './limits.ts';
import { PROBLEM_TYPE, ProblemBody } from './problem.ts';
import type { QueryRedis } from './redis-timeout.ts';
import type { Caller } from './tokens.ts';

/** Types that the zod schemas give to requests and responses; responses may be read-only, like the engine's records. */
export interface SchemaTypes extends FastifyTypeProvider {
  validator: this['schema'] extends z.ZodType ? z.output<this['schema']> : unknown;
  serializer: this['schema'] extends z.ZodType ? Frozen<z.output<this['schema']>> : unknown;
}

/** The first branch ends the recursion at arbitrary JSON. */
type Frozen<T> = string | number | boolean extends T ? T : { readonly [Key in keyof T]: Frozen<T[Key]> };

export type App = FastifyInstance<
  RawServerDefault,
  IncomingMessage,
  ServerResponse,
  FastifyBaseLogger,
  SchemaTypes
>;

export interface ServerContext {
  readonly engine: Engine;
  readonly config: Config;
  readonly log: Log;
  /** Runs a query on Redis with a timeout. Requests must not use Redis in any other way. */
  readonly ask: QueryRedis;
  readonly limits: RequestLimits;
  /** Aborts when the server closes. */
  readonly closing: AbortSignal;
  /** See `ServerOptions`. */
  readonly demoToken: string | undefined;
}

/** Somebody who uses the console. Without a session they may only read. */
export interface Visitor extends Requester {
  readonly session?: ConsoleSession & { readonly secret: string };
}

declare module 'fastify' {
  interface FastifyRequest {
    /** The token that the request was authenticated with. */
    token: Caller | undefined;
    /** Takes the place of the token on routes of the console. */
    visitor: Visitor | undefined;
    /** The body as it was sent, on routes with `anyBody`. */
    bodyText: string | undefined;
  }
  interface FastifyContextConfig {
    /** Available without a token. */
    open?: true;
    /** The body has no schema to check, so it may have any number of values. */
    anyBody?: true;
    /** The job whose permission allows the request, if the path does not name it. */
    job?: string | undefined;
    /**
     * The route shows a permission that names jobs nothing of other jobs, or of the cloud. A route that neither has this
     * nor belongs to one job refuses such a permission. See `own-jobs.ts`.
     */
    filtersJobs?: boolean;
    /** The handler finds out which job is concerned, and calls `assertMayOperate` itself. */
    checksPermission?: true;
    /** Finds a token that the request carries elsewhere than in `Authorization`. */
    readToken?: ((request: FastifyRequest) => unknown) | undefined;
    /** Whether this request may go on without a token, because the route sets `token` once it has checked the body. */
    authenticatesLater?: (request: FastifyRequest) => boolean;
    /** A route of the console. Public ones need no sign-in but, unlike `open` ones, are rate limited. */
    console?: 'private' | 'public';
  }
}

export function requesterOf({ token }: FastifyRequest): Requester {
  if (token === undefined) throw new Error('a request without a token passed authentication');
  return token;
}

/** Name of the request's token, for the audit log. */
export function userOf(request: FastifyRequest): string {
  return requesterOf(request).name;
}

/** Error responses, the same for every operation. */
export const ERROR_RESPONSES = {
  default: {
    description: 'What went wrong, and what to do',
    content: { [PROBLEM_TYPE]: { schema: ProblemBody } },
  },
} as const;

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** HTTP routes that are not operator actions, such as downloads. */
    readonly routes: (app: App, context: ServerContext) => void | Promise<void>;
  }
}
