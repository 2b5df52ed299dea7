// node money.js START [FOLDER]
//
// The office changes what it has stored, and makes mistakes on the way. The pages are drawn into FOLDER.
import assert from 'node:assert/strict';
import { withPage } from './browser.js';
import { acquired, dateIn, setUp } from './centre.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const { origin } = new URL(start);
const { admin, provider } = await setUp(origin);
const title = 'Climate models';

function dayIn(days) {
  const [, day, month, year] = new Date(dateIn(days)).toUTCString().split(' ');
  return `${Number(day)} ${month} ${year}`;
}

const valueOf = (user, label) => user.page.getByRole('main').getByLabel(label).first().inputValue();

const steps = {
  async 'a future price is changed and withdrawn'(user) {
    await user.open('Resources', 'cluster', 'Change the price of core');
    await user.submit('Save', { 'Price of one': '-1', 'First day': dateIn(30) });
    await user.sees('must not be negative');
    await user.inspect('negative-price');
    await user.submit('Save', { 'Price of one': '0.06' });
    await user.follow(`Change the price of core from ${dayIn(30)}`);
    assert.equal(await valueOf(user, 'Price of one'), '0.06');
    await user.submit('Save', { 'Price of one': '0.07' });
    await user.sees(`It applies from ${dayIn(30)}`);
    await user.inspect('future-price');
    await user.follow('Withdraw the prices');
    await user.inspect('withdraw-prices');
    await user.submit('Withdraw');
    await user.seesNo('0.07');
  },
  async 'a subproject gets a department and a credit'(user) {
    await admin('project/change', { path: '/project/lattice', fields: [{ name: 'department', value: 'Physics' }] });
    await user.open('Projects', title, 'New subproject');
    await user.submit('Save', { Name: 'climate/ocean', Manager: 'maria', Department: 'physics' });
    await user.open('Projects', title, 'ocean');
    await user.sees('Department Physics');
    const record = (consumer) => ({
      id: consumer, project: '/project/climate/ocean', resource: '/resource/cluster', plan: 'basic', instance: 'node-2', consumer,
      end_unix_nanos: `${Date.now()}000000`, measures: [{ name: 'core', quantity: `${6000 * 3_600_000_000}` }],
    });
    await provider('usage/submit', { records: [record('maria'), record('/user/maria')] });
    await admin('usage/settle', { project: '/project/climate/ocean' });
    await user.open('Projects', title, 'Statements');
    await user.sees('maria 600.00');
    await user.inspect('merged-statement');
    const [download] = await Promise.all([user.page.waitForEvent('download'), user.page.getByRole('link', { name: 'Download CSV' }).click()]);
    assert.match(download.suggestedFilename(), /^statement-climate-\d{4}-\d\d\.csv$/);
    await user.follow('Give a credit');
    await user.submit('Give credit', { Project: { option: 'climate/ocean' }, Resource: 'cluster', Amount: '500 EUR', Day: dateIn(2), Reason: 'outage' });
    await user.sees('leave out the day');
    await user.inspect('credit-wrong-day');
    await user.submit('Give credit', { Day: '' });
    await user.sees('Gave the credit of 500 EUR to ocean');
  },
  async 'an account is edited'(user) {
    await user.open('Accounts', 'New account');
    await user.submit('Save', { Name: 'centre/erc', Currency: 'EUR', Overdraft: '900' });
    await user.open('Accounts', 'erc', 'Edit');
    await user.submit('Save', { 'Cost code': 'GEO-4711' });
    await user.sees('Cost code GEO-4711', 'Overdraft 900.00');
    await user.inspect('edited-account');
  },
  async 'a payer gets a last day, and a cap a first'(user) {
    await admin('ledger/create-asset', { code: 'CHF', scale: 2 });
    await user.open('Accounts', 'New account');
    await user.submit('Save', { Name: 'centre/francs', Currency: 'CHF', Overdraft: '900' });
    await user.open('Projects', title, 'Set a payer');
    await user.submit('Save', { Account: 'centre/francs' });
    await user.sees('has a price in CHF');
    await user.inspect('payer-without-price');
    await user.submit('Save', { Account: 'centre/erc', 'Monthly budget': '100' });
    await user.follow('Change the payer');
    await user.inspect('change-payer');
    await user.submit('Save', { 'Last day': dateIn(40) });
    await user.follow('Set a spending cap');
    await user.submit('Save', { Person: 'sam', Cap: '50', 'Count usage from': dateIn(20) });
    await user.sees('erc 100.00 EUR', `until ${dayIn(40)}`, `Nothing counts against the caps until ${dayIn(20)}`);
    await user.inspect('payer-and-caps');
  },
  async 'a request for a cancelled allocation is outdated'(user) {
    await user.logIn('maria');
    await user.follow(title, 'Request more');
    await user.submit('Request', { 'Amount to add': '10', Justification: 'one more run' });
    const request = user.page.url();
    acquired('allocation cancel 1 --yes');
    await user.logIn('admin');
    await user.sees('No requests need your approval');
    await user.page.goto(request);
    await user.sees('can no longer be approved: allocation 1 was cancelled');
    await user.inspect('outdated-request');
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
