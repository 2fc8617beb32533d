/** `sluice certificates` */
import type { Command } from 'commander';
import { jsonOption } from '../../connection/connection-options.ts';
import { collect } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';

const HELP = `
The directory gets ca.pem and ca.key (the authority), broker.pem and USER.pem (certificate and key). No file is overwritten. Run the
command again with another --user to add a client.`;

export function addCertificatesCommand(program: Command): void {
  program
    .command('certificates')
    .description('create certificates for trying out TLS')
    .command('create')
    .description('create a CA and certificates for brokers and a client, and show the options that use them')
    .option('--dir <dir>', 'directory for the files', 'certificates')
    .option(
      '--host <host>',
      'host name or address of a broker, besides those of this machine (repeatable)',
      collect,
      [],
    )
    .option('--user <name>', 'name in the certificate of the client', 'client')
    .option('--days <days>', 'how long the certificates are valid', '365')
    .addOption(jsonOption())
    .addHelpText('after', HELP)
    .action(lazy(async () => (await import('./create.ts')).createCertificates));
}
