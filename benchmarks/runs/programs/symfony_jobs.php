<?php
// SPDX-License-Identifier: Apache-2.0
//
// Symfony Messenger over SQS, with a producer and two workers in turn: php symfony_jobs.php PORT PORT PORT
foreach (['EventDispatcher', 'Messenger', 'Messenger/Bridge/AmazonSqs'] as $part) {
    require_once "Symfony/Component/$part/autoload.php";
}

use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\Bridge\AmazonSqs\Transport\{AmazonSqsTransport, Connection};
use Symfony\Component\Messenger\{Envelope, EventListener, Handler, MessageBus, Middleware, Stamp, Worker};

const JOBS = 100;

$options = ['access_key' => 'made-up', 'secret_key' => 'made-up', 'buffer_size' => 1];
$connect = fn ($port) => new AmazonSqsTransport(
    Connection::fromDsn("sqs://127.0.0.1:$port/jobs?sslmode=disable", $options)
);
$transports = array_map($connect, array_slice($argv, 1));
$producer = array_shift($transports);
foreach (range(1, JOBS) as $number) {
    $producer->send(new Envelope((object) ['number' => $number], $number == JOBS ? [new Stamp\DelayStamp(1_000)] : []));
}

$done = new ArrayObject();
$handlers = new Handler\HandlersLocator([stdClass::class => [fn ($job) => $done->append($job->number)]]);
foreach ($transports as $transport) {
    $events = new EventDispatcher();
    $events->addSubscriber(new EventListener\StopWorkerOnMessageLimitListener(JOBS / 2));
    $bus = new MessageBus([new Middleware\HandleMessageMiddleware($handlers)]);
    (new Worker(['jobs' => $transport], $bus, $events))->run(['sleep' => 0]);
}
$done->asort();
if ([...$done] !== range(1, JOBS) || $producer->getMessageCount() > 0) {
    throw new Exception('Not each job ran once: ' . json_encode([...$done]));
}
