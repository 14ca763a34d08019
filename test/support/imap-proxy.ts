/** Stands in front of a real IMAP server for one test, and answers the commands that the test chooses. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { connect, createServer } from 'node:tls';
import { onTestFinished } from 'vitest';
import type { MailPeers } from './mail-peers.ts';
import { makeCertificate } from './smtp.ts';

/** In an answer, `TAG` stands for the command's tag. Without it, the server gets the command too. */
export async function startImapProxy(peers: MailPeers, answers: Readonly<Record<string, string>>) {
  const { ca, key, cert } = makeCertificate();
  const commands: string[] = [];
  const proxy = createServer({ key, cert }, (client) => {
    const server = connect({ host: '127.0.0.1', port: Number(new URL(peers.imapsUrl).port), ca: peers.ca });
    server.on('error', () => client.destroy()).pipe(client);
    client.on('close', () => server.destroy());
    const lines = createInterface(client).on('error', () => client.destroy());
    lines.on('line', (line) => {
      const [, tag = '', command = ''] = /^(\S+) (?:UID )?(\w+)/.exec(line) ?? [];
      const answer = answers[command];
      commands.push(command);
      if (answer !== undefined) client.write(`${answer.replace('TAG', tag)}\r\n`);
      if (!answer?.includes('TAG')) server.write(`${line}\r\n`);
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return {
    address: { url: `imaps://127.0.0.1:${(proxy.address() as AddressInfo).port}`, ca },
    count: (command: string) => commands.filter((sent) => sent === command).length,
  };
}
