<?php
// SPDX-License-Identifier: Apache-2.0
//
//     php laravel_jobs.php phpredis|predis
//
// Laravel's queue, with a job that is put off and one that is released. workers.py describes the roles.
foreach (['Illuminate/Events', 'Illuminate/Redis', 'Illuminate/Queue', 'Predis'] as $part) {
    require_once "$part/autoload.php";
}

use Illuminate\Queue\{Capsule, Worker, WorkerOptions};

class Note
{
    public function fire($job, array $data): void
    {
        if ($job->attempts() < $data['attempts']) {
            $job->release();
            return;
        }
        file_put_contents(getenv('NOTES'), "$data[number]\n", FILE_APPEND);
        flock(fopen('gate', 'r'), LOCK_SH);
        $job->delete();
    }
}

class Complaints implements Illuminate\Contracts\Debug\ExceptionHandler
{
    public function report(Throwable $error) { fwrite(STDERR, "$error\n"); }
    public function shouldReport(Throwable $error) { return true; }
    public function render($request, Throwable $error) {}
    public function renderForConsole($output, Throwable $error) {}
}

$capsule = new Capsule\Manager();
$capsule->getContainer()->instance('redis',
    new Illuminate\Redis\RedisManager(null, $argv[1], ['default' => ['url' => 'tcp://127.0.0.1:' . getenv('PORT')]]));
$capsule->addConnection(['driver' => 'redis', 'queue' => 'shop', 'block_for' => 1, 'retry_after' => 600]);
$queue = $capsule->getConnection();

if (getenv('ROLE') === 'work') {
    $events = new Illuminate\Events\Dispatcher();
    $worker = new Worker($capsule->getQueueManager(), $events, new Complaints(), fn () => false);
    exit($worker->daemon('default', 'shop', new WorkerOptions(sleep: 0, maxTries: 2)));
}
$numbers = range((int) getenv('FIRST'), getenv('END') - 1);
if (getenv('ROLE') === 'bulk') {
    // Laravel's bulk() cannot put jobs off, so this sends the commands of later() in one transaction.
    $due = new DateTime('+5 seconds');
    $queue->getConnection()->transaction(function ($transaction) use ($numbers, $due) {
        foreach ($numbers as $number) {
            $data = ['number' => $number, 'attempts' => 1, 'text' => str_repeat('x', 1_000)];
            $job = ['job' => 'Note', 'data' => $data, 'id' => "job-$number", 'attempts' => 0];
            $transaction->zadd('queues:shop:delayed', $due->getTimestamp(), json_encode($job));
        }
    });
    while ($queue->size() > count($numbers) - 100) {
        usleep(50_000);
    }
    if ($queue->clear('shop') < count($numbers) / 10 || $queue->size() > 0) {
        throw new Exception('jobs are left');
    }
    exit;
}
if (getenv('ROLE') === 'ask') {
    $queue->later(1, 'Note', ['number' => array_pop($numbers), 'attempts' => 1]);
    $queue->push('Note', ['number' => array_pop($numbers), 'attempts' => 2]);
}
foreach ($numbers as $number) {
    $queue->push('Note', ['number' => $number, 'attempts' => 1]);
}
if (getenv('ROLE') === 'send' && getenv('FIRST') === '0' && $queue->size() !== count($numbers)) {
    throw new Exception('the queue has dropped jobs without an error');
}
while (getenv('ROLE') === 'ask' && $queue->size() > 0) {
    usleep(50_000);
}
