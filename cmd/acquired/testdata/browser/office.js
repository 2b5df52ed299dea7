// node office.js START [FOLDER]
//
// From an empty cluster and an administrator's login, a professor gets an allocation in the browser
// alone. Then the office does its weekly tasks. The pages are drawn into FOLDER.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { withPage } from './browser.js';
import { acquired, dateIn, password } from './centre.js';
import { eventually } from './eventually.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const [centre, help, title] = ['Northfield Research Computing', 'help@example.org', 'Regional climate'];
const description = 'Rainfall in the Alps.\n\nWe compare three models.';

// reportJob does what the Slurm connector would when a job has ended.
function reportJob(id, cluster, hours) {
  const record = {
    source: `slurm/${cluster}`, id: `${id}-${Math.floor(Date.now() / 1000)}`, project: '/project/climate', resource: `/resource/${cluster}`, plan: 'basic',
    instance: 'batch', consumer: 'rosa', end: new Date().toISOString(), measures: { billing: hours * 3600 },
  };
  acquired('usage submit -', [], JSON.stringify(record));
  acquired('usage settle /project/climate');
}

// draw is for pages whose markup other pages have too, so that checking them would only take time.
const draw = (user, name) => screens && user.inspect(name);

const steps = {
  async 'the administrator follows the steps on the home page'(user) {
    await user.logIn('admin');
    await user.seesNo('done');
    await user.inspect('empty-centre');
    await user.follow('Name your centre');
    await user.submit('Save', { 'Name of the centre': centre, 'Help address': 'the desk' });
    await user.sees('use an e-mail address');
    await draw(user, 'centre-name');
    await user.submit('Save', { 'Help address': help });
    await user.follow('Add a resource');
    await user.inspect('new-resource');
    await user.submit('Save', { Name: 'hpc' });
    await user.sees('SU per billed core-hour', 'come from the pool hpc');
    await draw(user, 'new-pool');
    await user.open('Resources', 'New resource');
    await user.submit('Save', { Name: 'hpc' });
    await user.sees('already exists');
    await user.submit('Save', { Name: 'gpu' });
    await user.open('Home', 'Add a user');
    await user.submit('Save', { 'User name': 'rosa' });
    await user.follow('Set password');
    await user.submit('Save', { 'New password': password });
    await user.open('Home');
    await user.sees('Name your centre done', 'Add a resource done', 'Add a user done');
  },
  async 'a professor gets an allocation'(user) {
    await user.submit('Log out');
    await user.sees(centre, help);
    await user.inspect('named-login');
    await user.logIn('rosa');
    await user.follow('Request a project');
    await user.submit('Request', { Title: title, Description: description, 'Short name': 'climate', Resource: { option: 'hpc (in SU)' }, Amount: '50,000' });
    await user.logIn('admin');
    await user.follow(title);
    await user.sees(/Only for .*hpc/);
    await user.submit('Approve');
    await user.open('Home');
    await user.seesNo('Set up your centre');
    await user.logIn('rosa');
    await user.sees('for hpc', 'Left 50000.00 SU', centre, help);
  },
  async 'editing the project keeps its paragraphs'(user) {
    await user.follow(title, 'Edit');
    const edited = `${await user.page.getByLabel('Description').inputValue()} And a fourth.`;
    await draw(user, 'edit-project');
    await user.submit('Save', { Description: edited, Department: 'Geography' });
    await user.sees('Department Geography');
    assert.equal(await user.page.innerText('.lead'), `${description} And a fourth.`);
  },
  async 'a payer pays for the other cluster'(user) {
    await user.logIn('admin');
    await user.open('Accounts', 'New account');
    await draw(user, 'new-account');
    await user.submit('Save', { Name: 'geography/erc', Currency: 'SU', Overdraft: '9,000 SU', 'Cost code': 'GEO-4711' });
    await user.open('Projects', title, 'Set a payer');
    await user.inspect('set-payer');
    await user.submit('Save', { Account: 'geography/erc', 'Monthly budget': '1,000 SU' });
    reportJob(41, 'hpc', 10);
    reportJob(42, 'gpu', 400);
    await user.page.reload();
    await user.sees('Left 49990.00 SU', /erc 1000.00 SU (For )?all resources/);
  },
  async 'the office reduces, caps, invites and refunds'(user) {
    await user.follow('Reduce');
    await draw(user, 'reduce');
    await user.submit('Save', { 'Amount to take back': '20,000' });
    await user.follow('Set a spending cap');
    await draw(user, 'set-cap');
    await user.submit('Save', { Person: 'rosa', Cap: '700 SU' });
    await user.follow('Invite a guest');
    await draw(user, 'invite');
    await user.submit('Invite', { 'E-mail address': 'guest@example.org', 'Last day': dateIn(30) });
    await user.sees('Left 29990.00 SU', /Spending caps .* rosa 700.00/, 'Invited 1', 'pass on the link yourself');
    await user.inspect('office-project');
    await user.follow(/^Jobs$/);
    await user.inspect('office-jobs');
    await user.follow('Refund Slurm job 41');
    await draw(user, 'refund');
    await user.submit('Refund', { Reason: 'a node failed' });
    await user.sees('Refunded the job', /Slurm job 41 .* refunded/);
    await user.follow(title, 'Use the default');
    await user.submit('Remove cap');
    await user.follow('Remove all caps');
    await user.submit('Remove caps');
    await user.seesNo('Spending caps');
    await user.follow('End the payer');
    await draw(user, 'end-payer');
    await user.submit('End payer');
    await user.sees('Ended the payer', 'Left 30000.00 SU');
  },
  async 'the office fetches the monthly file'(user) {
    await user.open('Home', 'Monthly file');
    await user.page.getByLabel('File of').fill(dateIn(0).slice(0, 7));
    assert.match(await user.download('Get the file', 'button'), /GEO-4711.*400\.00/);
  },
  async 'the administrator sees that mail fails'(user) {
    const server = createServer((socket) => socket.on('error', () => {}).end('421 closed for maintenance\r\n')).listen(0, '127.0.0.1').unref();
    await once(server, 'listening');
    acquired(`notify put-mail 127.0.0.1:${server.address().port} --from hpc@example.org --tls none`);
    await user.open('Projects', title, 'Invite a guest');
    await user.submit('Invite', { 'E-mail address': 'visitor@example.org' });
    await eventually(async () => {
      await user.open('Home');
      await user.sees('Mail is failing', 'closed for maintenance');
    });
    await user.inspect('mail-fails');
  },
};

acquired('identity password set /user/admin', [], password);
await withPage({ baseURL: new URL(start).origin }, async (page) => {
  const user = new Person(page, screens);
  for (const [name, step] of Object.entries(steps)) {
    console.log(name);
    await step(user);
  }
  assert.deepEqual(user.problems, []);
});
