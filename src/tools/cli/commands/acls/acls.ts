/** `sluice acls` */

import { type Command, Option } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { collect, once } from '../../input/arguments.ts';
import { lazy } from '../lazy-action.ts';
import { addChangeOptions, addDestroyOptions } from '../safety-options.ts';

export function addAclsCommand(program: Command): void {
  const acls = program.command('acls').description('manage what users may do');
  const command = (usage: string, description: string): Command =>
    addClientOptions(acls.command(usage).description(description))
      .option('--user <user>', 'the user; * stands for all', once('--user'))
      .option('--topic <topic>', 'a topic; * stands for all', once('--topic'))
      .option('--group <group>', 'a group; * stands for all', once('--group'))
      .option('--transactional-id <id>', 'a transactional id; * stands for all', once('--transactional-id'))
      .option('--token <id>', 'a delegation token; * stands for all', once('--token'))
      .option('--tokens-of <user>', 'the delegation tokens of another user', once('--tokens-of'))
      .addOption(new Option('--cluster', 'the cluster').default(false));
  const changing = (usage: string, description: string): Command =>
    command(usage, description)
      .option(
        '--operation <operation>',
        'read, write, create, delete, alter, describe, ..., or all (repeatable)',
        collect,
        [],
      )
      .addOption(new Option('--prefixed', 'all resources whose name begins with the given one').default(false))
      .addOption(new Option('--deny', 'forbid the operation instead of allowing it').default(false))
      .option('--host <host>', 'only from this address or subnet', once('--host', '*'), '*')
      .optionsGroup('Usual rights, instead of a resource and --operation (repeatable; a name can end with *):')
      .option('--produce-to <topic>', 'Write on the topic', collect, [])
      .option('--consume-from <topic>', 'Read on the topic; a consumer in a group also needs --in-group', collect, [])
      .option('--in-group <group>', 'Read on the group', collect, [])
      .option('--work-on <queue>', 'Read on the topic and the group of the queue', collect, [])
      .optionsGroup('Options:');

  command('list', 'list ACLs').action(lazy(async () => (await import('./list.ts')).listAcls));
  addChangeOptions(changing('create', 'allow a user to do something')).action(
    lazy(async () => (await import('./change.ts')).createAcls),
  );
  addDestroyOptions(changing('delete', 'delete ACLs that were created with the same options')).action(
    lazy(async () => (await import('./change.ts')).deleteAcls),
  );
  command('explain', 'show whether a user may do something, and the ACL that decides')
    .requiredOption('--operation <operation>', 'read, write, create, delete, alter, describe, ...')
    .option('--host <host>', 'the address of the client', '127.0.0.1')
    .action(lazy(async () => (await import('./explain.ts')).explainAcls));
}
