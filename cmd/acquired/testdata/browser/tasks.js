// node tasks.js START [FOLDER]
//
// Does the everyday tasks of each role on a new `acquired agent --dev`, as a user with only that role.
// It checks the pages with axe-core, and draws them into FOLDER.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { withPage } from './browser.js';
import { acquired, connectDirectory, connectStore, dateIn, setUp } from './centre.js';
import { helpDesk, unitAdministrator } from './desk.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const { origin } = new URL(start);
const api = await setUp(origin);

const submit = async (name) => (await api.sam('job/submit', { jobs: [{ queue: '/queue/batch', project: '/project/climate', name, command: ['./simulate'] }] })).jobs[0].id;

async function upload(user, name, content) {
  await user.page.getByLabel('Files to upload').setInputFiles({ name, mimeType: 'application/octet-stream', buffer: Buffer.from(content) });
  await user.submit('Upload');
  await user.sees(`Uploaded ${name}`);
}

const manager = {
  async 'sees what is spent and left'(user) {
    await user.sees('Left 3800.00 EUR', 'Use by person');
    assert.ok(await user.page.getByRole('img', { name: /Left of allocation .* 3,800 today/ }).isVisible());
    await user.inspect('overview');
    await user.follow('Climate models');
    await user.sees('Left 3800.00 EUR', 'Used 1200.00', 'Runs out', 'Charges by month 1200.00 EUR in total');
    await user.sees(/by resource .* cluster 1200.00/, /by person .* sam 1200.00/);
    await user.follow('Edit');
    await user.submit('Save', { Department: 'Earth sciences', 'Award number': 'EAR-17' });
    await user.sees('Department Earth sciences Award number EAR-17');
    await user.inspect('project');
  },
  async 'adds and removes a member'(user) {
    await user.open('Projects', 'Climate models', 'Add a member');
    await user.submit('Save', { Person: 'nena' });
    assert.equal(await user.page.locator('[aria-invalid=true]').inputValue(), 'nena');
    await user.inspect('refusal');
    await user.submit('Save', { Person: 'nina' });
    await user.sees('Added nina', 'Members 3');
    await user.follow('Remove nina');
    await user.sees('nina will lose all roles in Climate models');
    await user.inspect('destructive');
    await user.submit('Remove member');
    await user.sees('Members 2');
  },
  async 'adds a class and names a deputy'(user) {
    await user.open('Projects', 'Climate models', 'Add a class');
    await user.submit('Continue', { People: 'nina\nnena\nguest@example.org', 'Last day': '2099-07-31' });
    await user.sees('Not clear 1', 'Found 2');
    await user.inspect('class');
    await user.submit('Add members, leaving out 1');
    await user.sees('Members 3', 'until 31 Jul 2099', 'Invited 1');
    await user.follow('Name a deputy');
    await user.submit('Save', { Person: 'nina' });
    await user.sees('nina is now a deputy');
    await user.inspect('members');
    await user.follow('Remove nina');
    await user.submit('Remove member');
  },
  async 'requests a project, an allocation, more and an extension'(user) {
    await user.open('Projects');
    await user.inspect('projects');
    await user.follow('Request a project');
    await user.inspect('request-project');
    await user.submit('Request', { Title: 'Ocean currents', Amount: '3,000', Justification: 'A new grant' });
    await user.sees('waiting for approval', 'asks for a new project "Ocean currents"');
    await user.open('Projects', 'Climate models', 'Request an allocation');
    await user.inspect('ask');
    await user.submit('Request', { Amount: '2000', 'Last day': dateIn(500), Justification: 'Next year' });
    await user.sees('asks for 2,000 EUR until');
    await user.open('Projects', 'Climate models', 'Request more');
    await user.submit('Request', { Amount: '750', Justification: 'A second campaign' });
    await user.open('Projects', 'Climate models', 'Request an extension');
    await user.submit('Request', { 'Last day': dateIn(400), Justification: 'The thesis is late' });
    await user.open('Requests');
    await user.sees('A new grant', 'Next year', 'A second campaign', 'The thesis is late');
    await user.inspect('requests');
  },
  async 'downloads a statement'(user) {
    await user.open('Projects', 'Climate models', 'Statements');
    await user.inspect('statement');
    assert.match(await user.download('Download CSV'), /\/resource\/cluster.*1200\.00/);
  },
};

const member = {
  async 'sees why a job waits, cancels it and retries it'(user) {
    await submit('spin-up');
    await user.open('Home');
    await user.sees('Climate models', /spin-up.*no worker/i, 'climate/results');
    await user.inspect('member');
    await user.open('Jobs');
    await user.page.getByText('Filters').click();
    await user.submit('Filter', { State: { option: 'queued' } });
    assert.match(user.page.url(), /state=ready/);
    await user.inspect('jobs');
    await user.follow('spin-up');
    await user.sees(/no worker/i);
    await user.inspect('job');
    await user.follow('Cancel job');
    await user.submit('Cancel job');
    await user.sees('spin-up cancelled');
    await user.follow('Retry job');
    await user.submit('Retry job');
    await user.sees('spin-up queued');
  },
  async 'watches live output'(user) {
    const size = { core_thousandths: 1000 };
    const { worker } = await api.provider('job/join', { queues: ['/queue/batch'], size, lease_seconds: 3600 });
    const [{ id, token }] = (await api.provider('job/take', { worker, free: size, max: 1 })).jobs;
    await user.search('spin');
    await user.follow('spin-up', 'Live output');
    await api.provider('job/append', { id, token, data: btoa('step 1 of 40\n') });
    await user.page.getByText('step 1 of 40').waitFor();
    await user.page.getByRole('link', { name: 'Pause' }).click();
    await user.page.getByRole('link', { name: 'Resume' }).waitFor();
    await user.inspect('output');
  },
  async 'uploads, browses, downloads and restores files'(user) {
    await user.open('Files', 'results', 'New folder');
    await user.submit('Save', { Name: 'run 7' });
    await user.follow('run 7');
    const [name, first] = ['größe #1.bin', 'first\r\n--\r\n'.repeat(20_000)];
    await upload(user, name, first);
    await upload(user, name, 'second');
    await user.search('größe');
    await user.inspect('search');
    await user.follow(name);
    assert.equal(await user.download('Download'), 'second');
    await user.inspect('file');
    await user.follow('Restore version');
    await user.submit('Restore');
    await user.follow('Move to the trash');
    await user.submit('Move to the trash');
    await user.sees('This folder is empty');
    await user.follow('results');
    await user.inspect('folder');
    await user.follow('Trash', `Restore ${name}`);
    await user.submit('Restore');
    await user.follow(name);
    assert.ok(await user.download('Download') === first);
  },
  async 'uploads several files, and sees what is in them'(user) {
    const plot = await user.page.screenshot();
    const rows = Array.from({ length: 150 }, (_, i) => `station ${i},2031-03-01,${i}.5,1013.25,north-west,"calm, then <b>gusts</b>",checked`);
    const contents = {
      'plot.png': plot,
      'rain.csv': ['station,day,rain_mm,pressure_hpa,wind,remarks,status', ...rows].join('\n'),
      'notes.txt': 'first line\n<script>document.title = "ran"</script>\n',
    };
    await user.open('Files', 'results', 'New folder');
    await user.submit('Save', { Name: 'plots' });
    await user.follow('plots');
    const choose = (files) => user.page.getByLabel('Files to upload').setInputFiles(
      Object.entries(files).map(([name, content]) => ({ name, mimeType: 'application/octet-stream', buffer: Buffer.from(content) })));
    await choose(contents);
    await user.submit('Upload');
    await user.sees('Uploaded 3 files');
    await user.inspect('uploaded');
    await user.follow('plot.png');
    assert.equal(await user.page.getByRole('img', { name: 'Preview of plot.png' }).evaluate((image) => image.naturalWidth), 1280);
    await user.inspect('preview-image');
    await user.follow('plots', 'rain.csv');
    await user.sees('station 99 2031-03-01 99.5', 'calm, then <b>gusts</b>', 'the first 100 rows');
    await user.inspect('preview-table');
    await user.follow('plots', 'notes.txt');
    await user.sees('<script>document.title');
    await user.inspect('preview-text');
    await user.follow('plots');
    await choose({ 'small.txt': 'small', 'large.bin': Buffer.alloc(45 << 20) });
    await user.submit('Upload');
    await user.sees('Uploaded "small.txt".', 'Not uploaded: "large.bin".', 'must be uploaded alone');
  },
  async 'shares a folder'(user) {
    await user.open('Files', 'results', 'run 7', 'Share');
    await user.submit('Share', { With: 'dora' });
    await user.follow('results');
    await user.sees('dora can read');
    await user.follow('Public link');
    await user.sees('This needs approval');
    await user.logIn('dora');
    await user.open('Files', 'run 7', 'größe');
    assert.match(await user.download('Download'), /^first/);
    await user.logIn('sam');
  },
  async 'gets S3 credentials'(user) {
    connectStore();
    await user.open('Files');
    await user.inspect('files');
    await user.follow('Get S3 credentials');
    await user.submitTwice('Get credentials');
    const loans = JSON.parse(acquired('-o json drive lent /data/sky')).loans;
    assert.equal(loans.length, 1, 'a double click has borrowed two keys');
    await user.sees('s3://sky/survey/', /AWS_SESSION_TOKEN \S{20}/);
    await user.inspect('secrets');
  },
  async 'manages keys and logins'(user) {
    await user.page.getByRole('banner').getByRole('link', { name: 'sam' }).click();
    await user.page.getByText('Two-factor login is off').waitFor();
    await user.inspect('me');
    await user.follow('Manage access keys', 'New access key');
    await user.submit('Create key', { Name: 'microscope <2>' });
    const [, id, secret] = (await user.text()).match(/Key id (\S+) Copy Secret (\S+)/);
    const status = async () => (await fetch(`${origin}/v1/identity/whoami`, { headers: { Authorization: `Basic ${btoa(`${id}:${secret}`)}` } })).status;
    assert.equal(await status(), 200);
    await user.follow('Done');
    await user.sees(`microscope <2> ${id}`);
    await user.inspect('keys');
    await user.follow(`Revoke ${id}`);
    await user.submit('Revoke key');
    assert.equal(await status(), 401);
    const key = join(process.env.ACQUIRED_HOME, 'sam');
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
    await user.follow('Add an SSH key');
    await user.submit('Save', { 'Public key': readFileSync(`${key}.pub`, 'utf8') });
    await user.sees('Added the SSH key.');
    await user.page.goto('/me');
    const other = 'another horse, another battery';
    await user.submit('Change password', { 'Current password': 'correct horse battery staple', 'New password': other, Repeat: other });
    await user.submit('Log in', { 'User name': 'sam', Password: other });
    await user.sees('Log out');
  },
};

const administrator = {
  async 'sees what needs attention'(user) {
    await user.sees('Waiting for your approval', /Projects in trouble .*Lattice QCD/, 'Every project can pay its bills', 'Usage records of cluster failed');
    await user.inspect('attention');
  },
  async 'creates, finds and disables a user'(user) {
    await user.open('Users', 'New user');
    await user.submit('Save', { 'User name': 'ada', Role: 'member' });
    await user.follow('Edit contact details');
    await user.submit('Save', { 'Full name': 'Ada Lovelace', 'E-mail': 'ada@example.org' });
    await user.search('lovelace');
    await user.follow('Ada Lovelace', 'Disable');
    await user.submit('Disable user', { Note: 'left the centre' });
    await user.sees('Ada Lovelace disabled', '/role/member');
    await user.inspect('user');
    await user.follow('Revoke /role/member');
    await user.sees('Role /role/member');
    await user.submit('Revoke role');
    await user.sees('roles none');
    await user.open('Users');
    await user.inspect('users');
  },
  async 'creates a project with a quota and an allocation'(user) {
    await user.open('Projects', 'New project');
    await user.submit('Save', { Name: 'fusion', Title: 'Fusion', Manager: 'nina', Members: 'sam, maria' });
    await user.follow('Set a quota');
    await user.submit('Save', { Resource: 'cluster', Quota: '640' });
    await user.follow('Grant an allocation');
    await user.submit('Save', { 'From account': 'centre/pool', Amount: '3000', 'Last day': dateIn(90) });
    await user.sees('Left 3000.00 EUR', 'Members 3', /cluster.* 0 640/);
  },
  async 'sets prices'(user) {
    await user.open('Resources', 'cluster', 'Add a price');
    await user.submit('Save', { 'Price list': 'basic', Metric: 'gpu', Unit: 'GPU-hour', 'Price of one': '1.20', Currency: 'EUR', Revenue: 'centre/revenue' });
    await user.follow('Change the price of core');
    await user.submit('Save', { 'Price of one': '0.04', 'First day': dateIn(10) });
    await user.sees(/0\.050* EUR per core-hour/, /0\.040* EUR per core-hour/, /1\.20* EUR per GPU-hour/);
    await user.inspect('resource');
  },
  async 'approves requests'(user) {
    await user.open('Requests', 'A second campaign');
    await user.sees('Approving takes 750.00 EUR from /account/centre/pool, which has 72000.00 available and would be left with 71250.00');
    await user.inspect('request');
    await user.submit('Approve');
    await user.follow('A new grant');
    await user.page.getByText('Ask a question').click();
    await user.submit('Send question', { Question: 'Is 1000 enough to start?' });
    await user.sees('Is 1000 enough to start?', 'Waiting for the answer');
    await user.page.getByText('Approve with changes').click();
    await user.inspect('amend');
    await user.submit('Approve as changed', { Amount: '1,000' });
    await user.sees('approved it with 1,000 EUR instead of 3,000 EUR');
    await user.open('Requests');
    for (const reason of ['Next year', 'The thesis is late']) {
      await user.follow(reason);
      await user.submit('Approve');
      await user.sees('is approved');
    }
    await user.open('Projects', 'Climate models');
    await user.sees('Granted 5750.00', 'Granted 2000.00');
  },
  async 'handles failed usage records'(user) {
    await user.open('Cluster', '/resource/cluster');
    await user.sees('The price list does not exist', 'The project does not exist');
    await user.follow('Discard mistyped');
    await user.submit('Discard record', { Note: 'sent again with the right plan' });
    await user.seesNo('The price list does not exist');
    await user.follow('Retry all');
    await user.submit('Retry');
    await user.seesNo('The project does not exist');
  },
  async 'searches the audit log'(user) {
    await user.open('Audit log');
    await user.submit('Filter', { Text: 'left the centre', 'Done by': 'admin' });
    await user.sees('identity.disable', '/user/ada');
    await user.seesNo('ledger.');
    await user.inspect('audit');
  },
  async 'checks the cluster, connectors and directory sync'(user) {
    connectDirectory();
    await api.provider('usage/allow', {
      resource: '/resource/cluster', plan: 'basic', measure: 'core', connector: 'head-node', sizes: [{ project: '/project/genomes', want: 3_600_000_000 }],
    });
    await user.open('Cluster');
    await user.sees('Healthy nodes 1 of 1', /uni ldap, [1-9]\d* users healthy/, /\/resource\/cluster Last heard from .* UTC.* healthy/);
    await user.inspect('cluster');
  },
  async 'finds an account'(user) {
    await user.search('pool');
    await user.follow('/account/centre/pool');
    await user.inspect('account');
    await user.follow('View permissions');
    await user.inspect('tree');
    await user.open('Accounts');
    await user.inspect('accounts');
  },
  async 'grants access to a path, and revokes it'(user) {
    await user.page.goto('/tree/account/centre/pool');
    await user.follow('Grant access');
    await user.submit('Preview', { To: 'everyone' });
    await user.sees('Nothing has been changed yet');
    await user.inspect('grant');
    await user.submit('Grant');
    await user.sees('Granted View, Read to everyone');
    await user.inspect('tree-with-grant');
    await user.follow('Revoke the grant to everyone');
    await user.submit('Revoke');
    await user.sees('Revoked View, Read from everyone', 'None apply to this path');
  },
};

const director = {
  async 'reads the year by department'(user) {
    await user.sees('No department 7000.50', 'Earth sciences 1200.00', 'cluster 8200.50');
    await user.inspect('usage');
    await user.follow('Earth sciences');
    assert.match(await user.download('Download CSV'), /asset\r\n[\d-]+,Earth sciences,cluster,1200.00,EUR\r\n$/);
  },
  async 'sees all projects, with a chart and a CSV'(user) {
    await user.open('Allocations');
    await user.sees('Granted 31750.00 EUR', 'Used 8200.00', 'Ending within 30 days 1', /Ocean currents maria .*1000.00/);
    assert.ok(await user.page.getByRole('img', { name: '7000.00 of 8000.00 EUR used' }).isVisible());
    await user.inspect('allocations');
    await user.submit('Filter', { Show: { option: 'Ending within 30 days' } });
    await user.seesNo('Climate models');
    assert.match(await user.download('Download CSV'), /runs_out,owed,department,award\r\n\/project\/lattice,Lattice QCD,\/user\/nina,EUR,8000.00,7000.00,0.00,1000.00,[^\n]*\n$/);
  },
};

await withPage({ baseURL: origin }, async (page) => {
  const user = new Person(page, screens);
  await page.goto('/login');
  await user.inspect('login');
  const roles = [['maria', manager], ['sam', member], ['admin', administrator], ['dora', director], ['admin', helpDesk], ['maria', unitAdministrator]];
  for (const [name, tasks] of roles) {
    await user.logIn(name);
    for (const [task, run] of Object.entries(tasks)) {
      await run(user).then(() => console.log(`ok: ${name} ${task}`), (error) => {
        console.log(`FAILED: ${name} ${task}: ${error.stack}`);
        process.exitCode = 1;
      });
    }
  }
  assert.deepEqual(user.problems, []);
});
