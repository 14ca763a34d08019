/** Checks that bundles can be delivered with the site's SSH settings. */
import { type Config, ConfigError } from '../../../core/config/read-config.ts';

/** Only the built-in SSH client speaks SFTP. */
export default function checkDelivery({ file, ssh, announcements }: Config): string[] {
  if (ssh?.config === undefined || announcements?.bundles.deliver === undefined) return [];
  const message =
    "bundles cannot be delivered with OpenSSH's client, which ssh.config selects; remove this setting, or use ssh.key or ssh.agent instead";
  throw new ConfigError(file ?? 'configuration', [
    { path: ['announcements', 'bundles', 'deliver'], message },
  ]);
}
