<?php
// SPDX-License-Identifier: Apache-2.0
//
//     php uses.php PORT
foreach (['Cache', 'Lock', 'Semaphore', 'RateLimiter', 'HttpFoundation'] as $part) {
    require_once "Symfony/Component/$part/autoload.php";
}
foreach (['Illuminate/Cache', 'Illuminate/Redis', 'Illuminate/Queue', 'Predis'] as $part) {
    require_once "$part/autoload.php";
}

use Illuminate\Cache as Laravel;
use Symfony\Component\Cache\Adapter\{RedisAdapter, RedisTagAwareAdapter, TagAwareAdapter};
use Symfony\Component\HttpFoundation\Session\Storage\Handler\RedisSessionHandler;
use Symfony\Component\{Lock, RateLimiter, Semaphore};

function attempt(string $name, mixed $expected, callable $use): void
{
    try {
        $outcome = ($actual = $use()) === $expected ? 'works' : 'wrong';
    } catch (Throwable $error) {
        [$outcome, $actual] = ['raises', $error->getMessage()];
    }
    if ($outcome !== 'works') {
        fprintf(STDERR, "  %s: %.100s\n", $name, json_encode($actual));
    }
    // Output by `echo` would keep a session from starting.
    fwrite(STDOUT, "$name: $outcome\n");
}

function tagged($cache): array
{
    $read = fn ($value) => $cache->get('page', fn ($item) => $item->tag('news') ? $value : null);
    $seen = [$read('old'), $read('unused')];
    $cache->invalidateTags(['news']);
    return [...$seen, $read('new')];
}

function exclusion(callable $make): array
{
    [$one, $two] = [$make(), $make()];
    return [$one->acquire(), $two->acquire()];
}

$address = "127.0.0.1:$argv[1]";
attempt('PHP sessions', 2, function () use ($address) {
    ini_set('redis.session.locking_enabled', '1');
    foreach ([1, 2] as $visit) {
        session_start(['save_handler' => 'redis', 'save_path' => "tcp://$address"]);
        $_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1;
        session_write_close();
    }
    return $_SESSION['visits'];
});

// PhpRedis turns many errors into `false`, where Predis throws.
foreach (['phpredis' => 3, 'predis' => 4] as $client => $database) {
    $manager = new Illuminate\Redis\RedisManager(null, $client, ['default' => ['url' => "tcp://$address/$database"]]);
    $redis = $manager->connection()->client();
    $laravel = new Laravel\Repository(new Laravel\RedisStore($manager));
    $try = fn ($name, ...$rest) => attempt("$name, $client", ...$rest);

    $try('Transactions', 2, fn () => $manager->transaction(fn ($each) => $each->set('n', 1)->incr('n'))[1]);
    $try('Symfony TagAwareAdapter', ['old', 'old', 'new'],
        fn () => tagged(new TagAwareAdapter(new RedisAdapter($redis, 'a'))));
    $try('Symfony RedisTagAwareAdapter', ['old', 'old', 'new'], fn () => tagged(new RedisTagAwareAdapter($redis, 'b')));
    $try('Symfony sessions', 'data', function () use ($redis) {
        (new RedisSessionHandler($redis))->write('id', 'data');
        return (new RedisSessionHandler($redis))->read('id');
    });
    $try('Symfony rate limiter', [true, false], function () use ($redis) {
        $rule = ['id' => 'login', 'policy' => 'fixed_window', 'limit' => 1, 'interval' => '1 hour'];
        $storage = new RateLimiter\Storage\CacheStorage(new RedisAdapter($redis));
        $limiter = (new RateLimiter\RateLimiterFactory($rule, $storage))->create('ada');
        return [$limiter->consume()->isAccepted(), $limiter->consume()->isAccepted()];
    });
    $try('Symfony lock', [true, false], fn () => exclusion(
        fn () => (new Lock\LockFactory(new Lock\Store\RedisStore($redis)))->createLock('lock')));
    $try('Symfony semaphore', [true, false], fn () => exclusion(
        fn () => (new Semaphore\SemaphoreFactory(new Semaphore\Store\RedisStore($redis)))->createSemaphore('s', 1)));

    $try('Laravel lock', [true, false], fn () => exclusion(fn () => $laravel->lock('job', 600)));
    $try('Laravel rate limiter', [1, true], function () use ($laravel) {
        $limiter = new Laravel\RateLimiter($laravel);
        return [$limiter->hit('ada'), $limiter->tooManyAttempts('ada', 1)];
    });
    $funnel = fn ($then) => $manager->funnel('funnel')->limit(1)->block(0)->then($then, fn () => 'full');
    $try('Laravel funnel', ['full'], fn () => $funnel(fn () => [$funnel(fn () => 'free')]));
    $try('Laravel throttle', 'free',
        fn () => $manager->throttle('throttle')->allow(1)->every(60)->block(0)->then(fn () => 'free', fn () => 'full'));
    $try('Laravel queue', true, function () use ($manager) {
        $queue = new Illuminate\Queue\RedisQueue($manager);
        $queue->setContainer(new Illuminate\Container\Container());
        $queue->pushRaw('{"id": 1, "attempts": 0}');
        return $queue->pop() !== null;
    });
    $try('Laravel tags', [], function () use ($laravel, $redis) {
        $laravel->tags('news')->put('tagged', 'old', 600);
        $laravel->tags('news')->flush();
        return $redis->keys('*tagged');
    });
}
