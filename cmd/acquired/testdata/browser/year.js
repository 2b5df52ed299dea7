// node year.js [FOLDER]
//
// Plays a year on the centre of docs/start/set-up-a-centre.md, whose script runs this program. People
// use only the console, the links in their mail, and sbatch. It checks the pages with axe-core, and
// draws them into FOLDER.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { withPage } from './browser.js';
import { dateIn } from './centre.js';
import { eventually } from './eventually.js';
import { mailTo } from './mail.js';
import { Person } from './person.js';

const [screens] = process.argv.slice(2);
const [administrator, professor, deputy, student, director] = ['tomas', 'u1', 'u2', 'man', 'u6'];
const title = 'Quantum optics';

const run = (program, words, input = '') => execFileSync(program, words, { input, encoding: 'utf8' });
const operator = (words, input) => run('acquired', words.split(' '), input);

// A Colleague logs in with the directory's password, and never types a path.
class Colleague extends Person {
  async arrive(login, link = '/') {
    await this.page.context().clearCookies();
    await this.page.goto(link);
    await this.submit('Log in', { 'User name': login, Password: `${login}-password` });
  }

  async submit(button, fields = {}) {
    assert.ok(!JSON.stringify(fields).includes('/'), `a path is typed in ${JSON.stringify(fields)}`);
    await super.submit(button, fields);
  }

  async expand(summary) {
    await this.page.locator('summary', { hasText: summary }).click();
  }

  // waitsFor reloads the page until it shows all that is expected.
  async waitsFor(...expected) {
    await eventually(async () => {
      await this.page.reload();
      await this.sees(...expected);
    });
  }

  // inspect also checks that the page names people and projects as people do. Only an approver
  // is shown exactly what will change.
  async inspect(name) {
    const path = (await this.text()).match(/.{0,40}\/(user|project|account)\/\S+/);
    if (path && !name.startsWith('approve')) {
      this.problems.push(`${name} shows a path: ${path[0]}`);
    }
    await super.inspect(`year-${name}`);
  }
}

// sbatch submits a job of 48 cores as the student, which reserves 1 SU for each minute.
function sbatch(account, minutes) {
  const options = ['--parsable', '-A', account, '-c', '48', '-t', `${minutes}`, '-o', '/dev/null', '--wrap', 'sleep 3'];
  return eventually(() => run('runuser', ['-u', student, '--', 'sbatch', ...options]).trim());
}

// slurmRefuses waits for the connector to lower the account's limit below the cost of such a job.
function slurmRefuses(account, minutes) {
  const billingPerMinute = 6000;
  return eventually(() => {
    const [, limit] = run('sshare', ['-nP', '-A', account, '-o', 'GrpTRESMins']).match(/billing=(\d+)/);
    assert.ok(Number(limit) < minutes * billingPerMinute, `Slurm still allows ${limit} billing minutes`);
  });
}

// What the steps remember: the account for sbatch, and the job that has to wait.
let account, waitingJob;

const year = {
  async 'the guide ends: an administrator approves a request from his mail'(user) {
    await user.arrive(administrator, await mailTo(administrator, 'Rosa Marchetti', '25,000 SU more'));
    await user.sees('a second campaign');
    await user.submit('Approve');
    await mailTo('rosa', 'approved');
  },
  async 'a professor requests a project'(user) {
    await user.arrive(professor);
    await user.sees('Hana Keller', 'not a member of any project');
    await user.follow('Request a project');
    await user.inspect('request-project');
    await user.submit('Request', {
      Title: title, Department: 'Physics', 'Award number': 'QO-1138', Amount: '1,000 SU', 'Last day': dateIn(30), Justification: 'A course and two theses',
    });
    await user.arrive(administrator, await mailTo(administrator, 'Hana Keller', title));
    await user.sees('1,000 SU', 'A course and two theses');
    await user.inspect('approve-project');
    await user.submit('Approve');
  },
  async 'she adds a class, and names a deputy'(user) {
    await mailTo(professor, 'approved', title);
    await user.arrive(professor);
    await user.follow(title, 'Add a class');
    await user.submit('Continue', { People: 'Manuel Ortega\nu3\nu4@example.org\nPriya Nair\n', 'Last day': dateIn(120) });
    await user.sees('Mei Tanaka', 'Jonas Weber');
    await user.inspect('class');
    await user.submit('Add members');
    await user.follow('Name a deputy');
    await user.submit('Save', { Person: 'Idris Bello' });
    await user.sees('Members 6', /Idris Bello.{0,20}deputy/);
    await user.inspect('project');
  },
  async 'a student runs a Slurm job, and sees its cost'(user) {
    await mailTo(student, title);
    await user.arrive(student);
    const hint = /sbatch --account=(quantum\S+)/;
    await user.waitsFor(title, hint);
    [, account] = (await user.text()).match(hint);
    const job = await sbatch(account, 1);
    await user.waitsFor(new RegExp(`Slurm job ${job} .{0,80} SU per hour × \\S+ finished ${title} .{0,100} \\d\\.\\d\\d SU`));
    await user.inspect('member');
  },
  async 'the money runs out'(user) {
    // The rest of the year's work is one record, because Slurm would need a day to run it.
    const { path } = JSON.parse(operator('-o json project list')).projects.find((project) => project.title === title);
    const record = { id: 'year', project: path, resource: '/resource/hpc', plan: 'basic', instance: 'main', consumer: student, end: new Date(), measures: { billing: 1000 * 3600 * 100 } };
    operator('usage submit -', JSON.stringify(record));
    operator(`usage settle ${path}`);
    await user.waitsFor(/used up/i);
    await slurmRefuses(account, 60);
    waitingJob = await sbatch(account, 60);
    await user.waitsFor(new RegExp(`Slurm job ${waitingJob} .{0,40} Waits for funds`));
    await user.inspect('waiting');
    await mailTo(deputy, title, 'used');
  },
  async 'the deputy asks for a renewal, which is approved with a smaller amount'(user) {
    await user.arrive(deputy);
    await user.sees(/used up/i, 'Manuel Ortega');
    await user.inspect('used-up');
    await user.follow('Renew');
    await user.submit('Request', { Amount: '5,000', 'First day': dateIn(0), 'Last day': dateIn(365), Justification: 'The second year' });
    await user.arrive(administrator, await mailTo(administrator, 'Idris Bello', '5,000 SU'));
    await user.expand('Approve with changes');
    await user.inspect('approve-renewal');
    await user.submit('Approve as changed', { Amount: '3,000 SU' });
    await mailTo(deputy, 'approved', '3,000 SU');
    await user.page.goto('/');
    await user.inspect('administrator');
  },
  async 'the waiting job runs'(user) {
    await user.arrive(student);
    await user.waitsFor(new RegExp(`Slurm job ${waitingJob} hpc main .{0,80}finished`), 'Granted 3000.00');
  },
  async 'the director reads the year'(user) {
    operator(`acl grant /role/auditor /user/uni/${director}`);
    await user.arrive(director);
    await user.sees('Usage in', /By department SU Physics 100\d\.\d\d/, /By resource SU hpc 100\d\.\d\d/);
    await user.inspect('director');
    assert.match(await user.download('Download CSV'), /Physics/);
    await user.follow('Review who has access');
    await user.submit('Review', { 'Project or path': 'quantum-optics' });
    await user.sees('Hana Keller', 'Idris Bello', 'Mei Tanaka');
  },
};

await withPage({ baseURL: process.env.WEB }, async (page) => {
  const user = new Colleague(page, screens);
  for (const [name, step] of Object.entries(year)) {
    console.log(name);
    await step(user);
  }
  assert.deepEqual(user.problems, []);
});
