// A small computing centre on the starter tree, with one user for each role.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const password = 'correct horse battery staple';

// acquired runs the command line as the operator. Only the words in extra may contain spaces.
export const acquired = (words, extra = [], input = '') => execFileSync('acquired', [...words.split(' '), ...extra], { input, encoding: 'utf8' });

export const dateIn = (days) => new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);

function file(name, content) {
  const path = join(process.env.ACQUIRED_HOME, name);
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

// apiAs returns a function that calls the REST API as a principal.
function apiAs(origin, principal) {
  const key = JSON.parse(acquired(`-o json identity access-key create ${principal}`));
  return async (call, request) => {
    const headers = { 'Content-Type': 'application/json', Authorization: `Basic ${btoa(`${key.id}:${key.secret}`)}`, Connection: 'close' };
    const response = await fetch(`${origin}/v1/${call}`, { method: 'POST', headers, body: JSON.stringify(request) });
    const body = await response.json();
    assert.ok(response.ok, `${call}: ${body.detail}`);
    return body;
  };
}

const nanos = (days) => `${Date.now() + days * 86_400_000}000000`;

// setUp creates the centre, and returns the APIs of its programs and its member.
export async function setUp(origin) {
  for (const [user, role] of Object.entries({ maria: 'member', sam: 'member', nina: 'member', dora: 'itsec' })) {
    acquired(`identity create /user/${user} --role /role/${role}`);
  }
  acquired('acl create /role/provider');
  acquired('identity create /workload/cluster --role /role/provider --role /role/itsec');
  for (const user of ['maria', 'sam', 'dora', 'admin']) {
    acquired(`identity password set /user/${user}`, [], password);
  }
  const [admin, provider, sam] = ['/user/admin', '/workload/cluster', '/user/sam'].map((principal) => apiAs(origin, principal));

  await admin('ledger/create-asset', { code: 'EUR', scale: 2 });
  for (const [name, overdraft] of Object.entries({ issued: 'unlimited', pool: '', revenue: '' })) {
    await admin('ledger/open-account', { path: `/account/centre/${name}`, asset: 'EUR', overdraft });
  }
  await admin('ledger/transfer', { transfers: [{ id: 'fund', debit: '/account/centre/issued', credit: '/account/centre/pool', amount: '100000' }] });
  const resource = '/resource/cluster';
  await admin('claim/put-resource', { path: resource });
  const metrics = [{ name: 'core', unit: 'core-hour', function: 'sum', per: 3_600_000_000, prices: [{ asset: 'EUR', amount: '0.05' }] }];
  await admin('usage/put-plan', { plan: { resource, name: 'basic', metrics, revenue: ['/account/centre/revenue'], without_price: 'fail' } });
  await admin('job/create-queue', { path: '/queue/batch', resource, plan: 'basic' });
  acquired(`acl clause ${resource} --op Meter --to /role/provider`);
  acquired(`acl clause ${resource} --op Read --to /role/admin`);
  acquired('acl clause /queue/batch --op Submit --to /role/member');
  acquired('acl clause /queue/batch --op Work --to /role/provider');

  for (const [name, title, manager, amount, days] of [
    ['climate', 'Climate models', 'maria', '5000', 300], ['genomes', 'Plant genomes', 'nina', '12000', 200], ['lattice', 'Lattice QCD', 'nina', '8000', 12],
  ]) {
    const project = `/project/${name}`;
    await admin('project/create', { path: project, title, description: title, manager: `/user/${manager}`, members: name === 'climate' ? ['/user/sam'] : [] });
    await admin('allocation/grant', { project, amount, source: '/account/centre/pool', end_unix_nanos: nanos(days) });
  }
  const record = (id, project, hours, plan = 'basic') => ({
    id, project: `/project/${project}`, resource, plan, instance: 'node-1', consumer: '/user/sam', end_unix_nanos: nanos(0), measures: [{ name: 'core', quantity: `${hours * 3_600_000_000}` }],
  });
  const { results } = await provider('usage/submit', {
    records: [record('r1', 'climate', 24_000), record('r2', 'lattice', 140_000), record('early', 'ocean-currents', 10), record('mistyped', 'climate', 10, 'basik')],
  });
  assert.deepEqual(results.map(({ state }) => state), ['counted', 'counted', 'failed', 'failed'], JSON.stringify(results));
  for (const project of ['climate', 'lattice']) {
    await admin('usage/settle', { project: `/project/${project}` });
  }
  acquired('drive create /drive/climate/results');
  return { admin, provider, sam };
}

// connectStore places a dataset in a new bucket of the S3 store that the environment names.
export function connectStore() {
  const { S3, ROLE, AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = process.env;
  const emptyBody = `x-amz-content-sha256: ${createHash('sha256').digest('hex')}`;
  execFileSync('curl', ['-fsS', '-X', 'PUT', '--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', `${id}:${secret}`, '-H', emptyBody, `${S3}/sky`]);
  acquired(`drive store put lab --s3 ${S3} --role-arn ${ROLE} --key-file`, [file('lab.key', `${id}\n${secret}\n`)]);
  acquired('acl create /data/sky');
  acquired('drive place /data/sky --store lab --bucket sky --prefix survey/');
}

// connectDirectory adds the LDAP directory that the environment names.
export function connectDirectory() {
  const { LDAPURI, LDAPBASE, LDAPTLS_CACERT } = process.env;
  acquired(`identity source put uni --ldap ${LDAPURI} --bind-dn cn=acquired,${LDAPBASE} --base ${LDAPBASE} --into /user/uni`,
    ['--ca-file', LDAPTLS_CACERT, '--secret-file', file('bind.txt', 'acquired-password')]);
  acquired('identity source sync uni');
}
