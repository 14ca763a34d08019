/** A Pakiti server for tests, which may ask for a login or a certificate, and may answer wrongly. */
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { type SimulatedPakiti, simulatePakiti } from '../../../../src/simulation/pakiti.ts';
import { type Certificate, makeCertificate } from '../../../support/smtp.ts';

export type Access = 'plain' | 'basic' | 'certificate';

export interface PakitiDouble extends Omit<SimulatedPakiti, 'listener'> {
  /** Where `api/` is below. */
  readonly url: string;
  /** What lets in where `access` is `basic`. */
  readonly login: { readonly user: string; readonly password: string };
  /** Its authority's, which it also lets in where `access` is `certificate`. Throws where it is `plain`. */
  readonly certificate: Certificate;
  /** What was asked for: path and query. */
  readonly asked: string[];
  /** Instead of the right answer to a script: 200 and nothing, or what a test makes up. */
  answer(script: string, instead: 'database away' | http.RequestListener | undefined): void;
  stop(): Promise<void>;
}

const LOGIN = { user: 'reader', password: 'reader-pw' };

/** `zone`: of its clocks, of which its answers say nothing. */
export async function startPakiti({
  access = 'plain',
  zone = 'UTC',
}: {
  access?: Access;
  zone?: string;
} = {}): Promise<PakitiDouble> {
  const { listener: answerAsPakiti, ...pakiti } = simulatePakiti(zone);
  const instead = new Map<string, 'database away' | http.RequestListener>();
  const asked: string[] = [];

  const listener: http.RequestListener = (request, response) => {
    asked.push(request.url ?? '');
    const { pathname } = new URL(request.url ?? '', 'http://pakiti');
    const script = pathname.replace('/pakiti/api/', '');
    const basic = `Basic ${Buffer.from(`${LOGIN.user}:${LOGIN.password}`).toString('base64')}`;
    const other = instead.get(script);
    if (access === 'basic' && request.headers.authorization !== basic) {
      response.writeHead(401, { 'content-type': 'text/html' }).end('<title>401 Unauthorized</title>');
    } else if (other === 'database away') {
      response.writeHead(200, { 'content-type': 'text/html; charset=UTF-8', 'content-length': 0 }).end();
    } else if (other !== undefined) {
      other(request, response);
    } else {
      answerAsPakiti(request, response);
    }
  };

  const certificate = access === 'plain' ? undefined : makeCertificate();
  const server =
    certificate === undefined
      ? http.createServer(listener)
      : https.createServer({ ...certificate, requestCert: access === 'certificate' }, listener);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;

  return {
    url: `${access === 'plain' ? 'http' : 'https'}://127.0.0.1:${port}/pakiti`,
    login: LOGIN,
    get certificate() {
      if (certificate === undefined) throw new Error('a plain server has no certificate');
      return certificate;
    },
    asked,
    ...pakiti,
    answer(script, other) {
      if (other === undefined) instead.delete(script);
      else instead.set(script, other);
    },
    async stop() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}
