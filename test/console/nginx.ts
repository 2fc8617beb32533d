/** Runs Debian's nginx in the foreground, with TLS and the given `location` blocks. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import type { TestAuthority } from '../harness/security/certificates.ts';
import { ended } from '../harness/sluice/sluice-command.ts';
import { endWithThisProcess } from '../harness/system/program.ts';

export const NGINX = '/usr/sbin/nginx';

/** `servers` has the blocks by port. nginx ends with the test. */
export function startNginx(context: TestContext, authority: TestAuthority, servers: ReadonlyMap<number, string>): void {
  authority.certify('nginx');
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const blocks = [...servers].map(([port, locations]) => `server {\nlisten 127.0.0.1:${port} ssl;\n${locations}}`);
  const lines = [
    'daemon off; master_process off; pid nginx.pid; error_log stderr; events {}',
    'http { access_log off; log_not_found off; ssl_certificate nginx.crt; ssl_certificate_key nginx.key;',
    ...temporary,
    ...blocks,
    '}',
  ];
  writeFileSync(authority.path('nginx.conf'), lines.join('\n'));
  const parameters = ['-p', authority.path(''), '-c', authority.path('nginx.conf'), '-e', 'stderr'];
  const child = spawn(NGINX, parameters, { stdio: ['ignore', 'ignore', 'inherit'] });
  endWithThisProcess(child);
  context.after(async () => {
    child.kill();
    await ended(child);
  });
}
