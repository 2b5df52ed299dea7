// node jobs.js START [SCREENS]
//
// A member finds the error of a failed array, the files that a job stored and lost, how busy a queue is, its price,
// and why a finished job is stuck.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withPage } from './browser.js';
import { password } from './centre.js';
import { eventually } from './eventually.js';
import { Person } from './person.js';

const run = (words, ...more) => execFileSync('acquired', [...words.split(' '), ...more], { encoding: 'utf8', stdio: 'pipe' });

run('queue create batch --submitters everyone --price', '2 CHF per core-hour');
for (const [user, project] of [['ines', 'reef'], ['otto', 'undisclosed']]) {
  run(`user add ${user}`);
  run(`project create ${project} --manager /user/admin --member ${user}`);
  run(`allocation grant ${project} 100 --from /account/centre/pool/batch --end +30d`);
}
execFileSync('acquired', ['identity', 'password', 'set', 'ines'], { input: password });
run('identity vouch ines --save ines');
run('identity vouch otto --save otto');
run('drive create /drive/reef/data');
run('drive create /drive/reef/data/patients');

const control = mkdtempSync(join(tmpdir(), 'job-'));
const worker = spawn('acquired', 'worker run batch --no-isolation --cores 8 --memory 16G --host node7 --no-limits'.split(' '), { stdio: 'ignore' });
try {
  const sweep = String.raw`printf 'fit 10%%\rfit 100%%\n' >&2; [ $ACQUIRED_TASK != 13 ] || { printf '\033[1;31mError:\033[0m the matrix is singular\n' >&2; exit 3; }`;
  assert.throws(() => run('--context ines job submit batch --name sweep --array 11-14 --tries 1 --wait --out /drive/reef/data/sweep -- sh -c', sweep), /failed/);
  run('--context ines job submit batch --name survey --memory 1G --wait --out /drive/reef/data/survey -- sh -c', 'mkdir out/north; echo corals,42 >out/north/count.csv; echo 1 >model.pt');
  run('--context ines job submit batch --name tidy --wait --out /drive/reef/data/tidy -- sh -c', 'mkdir out/empty; echo 1 >out/result.txt');
  run('--context ines job retry survey');
  run('--context ines job wait survey');
  run('--context otto job submit batch --name long --cores 3 --memory 4G -- sleep 3000');
  await eventually(() => assert.match(run('--context otto job show long'), /^state +running/m));

  await withPage({ baseURL: new URL(process.argv[2]).origin }, async (page) => {
    const ines = new Person(page, process.argv[3]);
    await ines.logIn('ines');

    await ines.follow('sweep');
    await ines.sees('1 of its 4 tasks failed', 'Task 13');
    await ines.seesNo('exit status 0');
    await ines.inspect('failed-array');
    await ines.follow('Task 13');
    await ines.sees('fit 100% Error: the matrix is singular', 'exit status 3', 'node7');
    await ines.seesNo('fit 10% ');
    assert.equal(await page.getByRole('link', { name: 'allocation-' }).count(), 0, 'she may not read the account that pays');
    await ines.inspect('failed-task');

    await ines.open('Jobs');
    await ines.sees(/survey batch succeeded .* 1 core.* 0:00:\d\d/, '4 tasks of 1 core');
    await ines.inspect('job-list');
    await page.setViewportSize({ width: 390, height: 860 });
    const { y } = await page.locator('.jobs tbody tr').first().boundingBox();
    assert.ok(y < 330, `on a phone, the first job starts ${y} pixels down`);
    await page.getByText('Filters').click();
    await ines.submit('Filter', { State: { option: 'succeeded' } });
    assert.ok(await page.getByLabel('State').isVisible(), 'an active filter is hidden');
    await ines.seesNo('sweep');
    await ines.inspect('filtered-jobs');

    await ines.follow('survey');
    await ines.sees(/survey succeeded files not stored Not stored, but .* can fetch them .*: "model\.pt"/, /Result files north\/count\.csv 10 B \S+\.(out|err) \d/);
    await ines.sees('peak memory', /CPU time 0:00:\d\d, \d+% of the request/);
    await ines.seesNo('before this run');
    assert.match(await ines.download('Download results'), /survey\/north\/count\.csv.*corals,42/s);
    await ines.inspect('finished-job');
    await ines.follow('north/count.csv');
    await ines.sees(/result of job \d+\.\d+ submitted by ines/);
    await ines.inspect('result-file');
    await ines.open('Jobs', 'survey', 'Results');
    await ines.inspect('result-folder');
    await ines.sees('north/');
    await ines.follow('data');
    await ines.sees('patients/');
    await ines.inspect('inner-drive');

    await ines.open('Jobs', 'tidy');
    await ines.sees('tidy succeeded', 'result.txt');
    await ines.seesNo('not stored');
    await ines.follow('Retry job');
    await ines.sees('Cost at most 2 CHF');
    await ines.submit('Preview', { 'New time limit': '90m', 'New memory': '2 GiB' });
    await ines.sees('Cost at most 3 CHF');
    await ines.inspect('retry-with-limits');
    await ines.submit('Retry job');
    await ines.sees('This new job repeats job', 'memory: 2.0 GiB, time limit: 1:30:00');
    run('--context ines job wait', page.url().split('/').at(-1));

    await ines.open('Jobs', 'batch');
    await ines.sees('node7', '3 of 8');
    await ines.seesNo('undisclosed');
    await ines.seesNo('otto');
    await ines.inspect('queue');

    await ines.open('Resources');
    await ines.sees(/2(\.0+)? CHF per core-hour/, 'Use it in your project reef', 'acquired job submit batch');
    await ines.seesNo('undisclosed');
    await ines.inspect('resources');

    run('--context ines job submit batch --name lost --out /drive/reef/data/lost -- sh -c', 'touch "$0/begun"; until [ -e "$0/go" ]; do sleep 0.1; done', control);
    await eventually(() => assert.ok(existsSync(join(control, 'begun'))));
    run('drive mv /drive/reef/data/lost /drive/reef/data/moved');
    writeFileSync(join(control, 'go'), '');
    await eventually(() => assert.match(run('--context ines job show lost'), /^remedy/m));
    await ines.open('Jobs');
    await ines.inspect('stuck-in-list');
    await ines.follow('lost');
    await ines.sees('lost stuck', 'was moved or removed', 'discarded at about');
    await ines.inspect('stuck-job');
    await ines.follow('Cancel job');
    await ines.sees('Cancelling discards the results');
    await ines.inspect('cancel-stuck-job');
    assert.deepEqual(ines.problems, []);
  });
} finally {
  worker.kill();
  await once(worker, 'exit');
  rmSync(control, { recursive: true });
}
