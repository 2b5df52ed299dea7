// node undo.js START [FOLDER]
//
// The office makes mistakes with money, and undoes them without a terminal. The pages are drawn into FOLDER.
import assert from 'node:assert/strict';
import { withPage } from './browser.js';
import { dateIn, setUp } from './centre.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const { origin } = new URL(start);
const { admin, provider } = await setUp(origin);
const project = '/project/survey';

async function openAccount(user, name) {
  await user.open('Accounts', 'New account');
  await user.submit('Save', { Name: `centre/${name}`, Currency: 'eur', Overdraft: '9000' });
}

async function openProject(user, ...links) {
  await user.page.goto('/projects/survey');
  await user.follow(...links);
}

async function use(id, hours) {
  const measures = [{ name: 'core', quantity: `${hours * 3_600_000_000}` }];
  const record = { id, project, resource: '/resource/cluster', plan: 'basic', instance: 'node-2', consumer: 'maria', end_unix_nanos: `${Date.now()}000000`, measures };
  await provider('usage/submit', { records: [record] });
  await admin('usage/settle', { project });
}

const steps = {
  async 'a wrong payer is replaced, and gets its money back'(user) {
    await admin('project/create', { path: project, manager: '/user/maria' });
    await openAccount(user, 'wrong');
    await openAccount(user, 'right');
    await openProject(user, 'Set a payer');
    await user.submit('Save', { Account: 'centre/wrong' });
    await use('survey-1', 10_000);
    await user.follow('End the payer');
    await user.submit('End payer');
    await user.inspect('ended-payer');
    await user.follow('Replace the payer');
    await user.submit('Save', { Account: 'centre/right' });
    await user.sees('No money has moved');
    await user.follow('Move paid charges');
    await user.sees(/charged \/account\/centre\/right .*500\.00 EUR/, /refunded \/account\/centre\/wrong .*500\.00 EUR/);
    await user.inspect('move-charges');
    await user.submit('Move the charges', { Reason: 'the wrong grant' });
    await user.sees('Moved the charges for cluster');
  },
  async 'a mistyped account is frozen and closed'(user) {
    await user.open('Accounts', 'wrong', 'Freeze');
    await user.submit('Freeze');
    await user.inspect('frozen-account');
    await user.follow('Unfreeze');
    await user.submit('Unfreeze');
    await user.follow('Close');
    await user.submit('Close account');
    await user.sees('wrong closed');
  },
  async 'a price is corrected, and changed before a scheduled one'(user) {
    await user.open('Resources', 'cluster', 'Correct the price of core');
    await user.submit('Preview', { 'Right price': '0.005', Reason: 'a typo' });
    await user.sees(/refunded \/account\/centre\/right .*450\.00 EUR/);
    await user.inspect('correct-price');
    await user.submit('Correct the price');
    await user.sees('Later months still cost 0.05 EUR');
    await user.follow('Change the price of core');
    await user.submit('Save', { 'Price of one': '0.07', 'First day': dateIn(30) });
    await user.follow('Change the price of core');
    await user.submit('Save', { 'Price of one': '0.006' });
    await user.sees('when the scheduled one takes over');
    await user.inspect('price-before-another');
  },
  async 'a resource gets no mistyped currency, and is removed'(user) {
    await user.open('Resources', 'New resource');
    await user.submit('Save', { Name: 'tape', Currency: 'EUT' });
    await user.sees('"EUT" does not exist');
    await user.submit('Save', { Currency: 'eur' });
    await user.follow('Discounts');
    await user.inspect('discounts');
    await user.submit('Save', { 'Free each month': '10 core-hours' });
    await user.sees('free up to 10');
    await user.follow('Remove resource');
    await user.submit('Remove resource');
    await user.sees('Removed /resource/tape');
  },
  async 'pages say what was meant'(user) {
    await openProject(user, 'Set a quota');
    await user.submit('Save', { Resource: 'storage', Quota: '5' });
    await user.sees('5 needs a unit');
    await openProject(user, 'Grant an allocation');
    await user.submit('Save', { 'From account': 'centre/right', Amount: '10', 'First day': '2020-01-01', 'Last day': '2020-12-31' });
    await user.sees('31 Dec 2020 is in the past');
    await user.submit('Save', { 'First day': dateIn(100), 'Last day': dateIn(200) });
    await user.follow('Cancel');
    await user.submit('Cancel allocation');
    await user.sees('would have begun on');
    await user.open('Projects', 'Climate models');
    await user.inspect('project-parts');
  },
  async 'a form that is sent twice is confirmed'(user) {
    await user.open('Accounts', 'New account');
    await user.submitTwice('Save', { Name: 'centre/twice', Currency: 'EUR', Overdraft: '0' });
    await user.sees('Opened /account/centre/twice');
  },
};

await withPage({ baseURL: origin }, async (page) => {
  const user = new Person(page, screens);
  await user.logIn('admin');
  for (const [name, step] of Object.entries(steps)) {
    console.log(name);
    await step(user);
  }
  assert.deepEqual(user.problems, []);
});
