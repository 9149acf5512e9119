<?php
// SPDX-License-Identifier: Apache-2.0
//
// Symfony Messenger's transport on a standard and a FIFO queue: symfony.php QUEUE BODY

require 'Symfony/Component/Messenger/Bridge/AmazonSqs/autoload.php';

use Symfony\Component\HttpClient\HttpClient;
use Symfony\Component\Messenger\Bridge\AmazonSqs\Transport\Connection;

function same($actual, $expected): void
{
    $actual == $expected or throw new Exception(json_encode(compact('actual', 'expected')));
}

[, $name, $body] = $argv;
$url = parse_url(getenv('AWS_ENDPOINT_URL'));
$options = [
    'access_key' => getenv('AWS_ACCESS_KEY_ID'), 'secret_key' => getenv('AWS_SECRET_ACCESS_KEY'),
    'region' => getenv('AWS_REGION'), 'poll_timeout' => 30, 'visibility_timeout' => 600,
];
$http = HttpClient::create(['cafile' => getenv('AWS_CA_BUNDLE') ?: null]);
$headers = ['type' => 'App\Order', 'X-Message-Stamp-App\Stamp' => '[{}]'];

foreach ([$name, "$name.fifo"] as $queue) {
    $dsn = "sqs://$url[host]:$url[port]/$queue" . ($url['scheme'] === 'http' ? '?sslmode=disable' : '');
    $connection = Connection::fromDsn($dsn, $options, $http);
    $connection->setup();
    foreach (['a', 'b'] as $group) {
        $connection->send("$group $body", $headers, 0, $group);
    }
    foreach (['a' => 1, 'b' => 0] as $group => $left) {
        $message = $connection->get();
        same([$message['body'], $message['headers'], $connection->getMessageCount()], ["$group $body", $headers, 0]);
        $connection->delete($message['id']);
        // This returns what was fetched ahead.
        $connection->reset();
        same($connection->getMessageCount(), $left);
    }
}
