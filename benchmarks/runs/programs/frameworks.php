<?php
// SPDX-License-Identifier: Apache-2.0
//
//     php frameworks.php FUNCTION phpredis|predis PORT PORT PORT
foreach (['Cache', 'Lock', 'Semaphore', 'Messenger', 'Messenger/Bridge/Redis'] as $part) {
    require_once "Symfony/Component/$part/autoload.php";
}
foreach (['Illuminate/Cache', 'Illuminate/Redis', 'Predis'] as $part) {
    require_once "$part/autoload.php";
}

use Illuminate\Cache\{RedisStore, Repository};
use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;
use Symfony\Component\Messenger\Bridge\Redis\Transport\{Connection, RedisTransport};
use Symfony\Component\{Lock, Messenger, Semaphore};

// The larger is more than a transaction's 4,096 keys, and than the 5,000 that Symfony takes at a time.
const TAG_SIZES = [20, 6_000];

function same(string $what, mixed $actual, mixed $expected): void
{
    if ($actual !== $expected) {
        throw new Exception("$what: expected " . json_encode($expected) . ', but got ' . json_encode($actual));
    }
}

function pages(int $count): array
{
    return array_map(fn ($number) => "page$number", range(1, $count));
}

function laravel_tags(array $nodes): void
{
    [$one, $two, $three] = array_map(fn ($node) => new Repository(new RedisStore($node)), $nodes);
    $one->tags('sport')->put('other', 'kept', 3600);
    foreach (TAG_SIZES as $count) {
        $hits = fn () => count(array_filter(pages($count), fn ($key) => $three->tags('news')->has($key)));
        $one->tags('news')->putMany(array_fill_keys(pages($count), 'old'), 3600);
        same('hits', $hits(), $count);
        $two->tags('news')->flush();
        same("hits among $count flushed entries", $hits(), 0);
        // A flush also renames the tag, which would hide entries that have stayed.
        same("keys of $count flushed entries", count($nodes[2]->keys('*page*')), 0);
    }
    same('the entry of another tag', $three->tags('sport')->get('other'), 'kept');
}

function symfony_tags(array $nodes): void
{
    [$one, $two, $three] = array_map(fn ($node) => new RedisTagAwareAdapter($node->client(), 'shop'), $nodes);
    $one->save($one->getItem('other')->set('kept')->tag('sport'));
    foreach (TAG_SIZES as $count) {
        $hits = fn () => count(array_filter([...$three->getItems(pages($count))], fn ($item) => $item->isHit()));
        foreach ($one->getItems(pages($count)) as $item) {
            $one->saveDeferred($item->set('old')->tag('news'));
        }
        same('the commit and the hits', [$one->commit(), $hits()], [true, $count]);
        same("the invalidation of $count entries and the hits", [$two->invalidateTags(['news']), $hits()], [true, 0]);
    }
    same('the entry of another tag', $three->getItem('other')->get(), 'kept');
}

function laravel_locks(array $nodes): void
{
    [$one, $two, $three] = array_map(fn ($node) => (new RedisStore($node))->lock('job', 600), $nodes);
    same('a held lock', [$one->get(), $two->get(), $two->release(), $three->get()], [true, false, false, false]);
    same('a released lock', [$one->release(), $three->get()], [true, true]);
    $throttle = fn ($node) => $node->throttle('t')->allow(2)->every(600)->block(0)->then(fn () => 1, fn () => 0);
    same('a throttle', array_map($throttle, $nodes), [1, 1, 0]);
    $funnel = fn ($node, $then) => $node->funnel('f')->limit(1)->block(0)->then($then, fn () => 'full');
    same('a funnel', $funnel($nodes[0], fn () => [$funnel($nodes[1], fn () => 'free')]), ['full']);
}

function symfony_locks(array $nodes): void
{
    [$one, $two, $three] = array_map(
        fn ($node) => (new Lock\LockFactory(new Lock\Store\RedisStore($node->client())))->createLock('job'), $nodes);
    same('a held lock', [$one->acquire(), $two->acquire(), $three->acquireRead()], [true, false, false]);
    $one->refresh();
    $one->release();
    same('a shared lock', [$two->acquireRead(), $three->acquireRead(), $one->acquire()], [true, true, false]);

    $factory = fn ($node) => new Semaphore\SemaphoreFactory(new Semaphore\Store\RedisStore($node->client()));
    [$one, $two, $three] = array_map(fn ($node) => $factory($node)->createSemaphore('pool', 2), $nodes);
    same('a full semaphore', [$one->acquire(), $two->acquire(), $three->acquire()], [true, true, false]);
    $one->release();
    same('a released semaphore', $three->acquire(), true);
}

function symfony_queue(array $nodes): void
{
    $options = ['delete_after_ack' => true, 'redeliver_timeout' => 1, 'claim_interval' => 100];
    [$producer, $one, $two] = array_map(fn ($node, $name) => new RedisTransport(
        Connection::fromDsn("redis://127.0.0.1:{$node->client()->getPort()}/jobs/workers/$name", $options)
    ), $nodes, ['producer', 'one', 'two']);
    $send = fn ($number, ...$stamps) => $producer->send(new Messenger\Envelope((object) compact('number'), $stamps));
    $receive = function ($worker, $number) {
        for ($deadline = time() + 30; !($envelopes = $worker->get()) && time() < $deadline;) {
            usleep(20_000);
        }
        same('the messages', array_map(fn ($envelope) => $envelope->getMessage()->number, $envelopes), [$number]);
        return $envelopes[0];
    };
    array_map($send, range(1, 100));
    foreach (range(1, 100) as $number) {
        $worker = $number % 2 ? $one : $two;
        $worker->ack($receive($worker, $number));
    }
    $send(101, new Messenger\Stamp\DelayStamp(1_000));
    $send(102);
    $one->reject($receive($one, 102));
    // The first worker never acknowledges the delayed message, so the second must claim it.
    $receive($one, 101);
    $two->ack($receive($two, 101));
    same('the rest', [$one->get(), $two->get(), $nodes[0]->client()->xLen('jobs')], [[], [], 0]);
}

$connect = fn ($port) => new Illuminate\Redis\RedisManager(null, $argv[2], [
    'default' => ['url' => "tcp://127.0.0.1:$port"],
]);
$argv[1](array_map($connect, array_slice($argv, 3)));
