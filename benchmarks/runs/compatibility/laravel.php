<?php
// SPDX-License-Identifier: Apache-2.0
//
//     php laravel.php URL use|clear [SENTINEL-PORT …]

require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Redis/autoload.php';

use Illuminate\Cache\{RedisStore, Repository};
use Illuminate\Redis\RedisManager;

function same($actual, $expected)
{
    if ($actual !== $expected) {
        throw new Exception('expected ' . json_encode($expected) . ', but got ' . json_encode($actual));
    }
}

[, $url, $step] = $argv;
$redis = new RedisManager(null, 'phpredis', ['cache' => ['url' => $url]]);
if ($ports = array_slice($argv, 3)) {
    require 'Predis/autoload.php';
    $redis = new RedisManager(null, 'predis', [
        'cache' => array_map(fn ($port) => "tcp://127.0.0.1:$port?timeout=1&read_write_timeout=1", $ports),
        'options' => ['replication' => 'sentinel', 'service' => 'syncline',
                      'parameters' => ['database' => 1, 'read_write_timeout' => 6]],
    ]);
}
$cache = new Repository(new RedisStore($redis, 'laravel_cache', 'cache'));
if ($step === 'clear') {
    same($cache->get('page'), ['a' => 1]);
    $cache->flush();
    same($cache->get('page'), null);
    exit;
}
same($cache->remember('page', 600, fn () => ['a' => 1]), ['a' => 1]);
$cache->putMany(['a' => 'x', 'b' => 'y'], 600);
same($cache->many(['a', 'b', 'c']), ['a' => 'x', 'b' => 'y', 'c' => null]);
same([$cache->add('a', 'z', 600), $cache->add('c', 'z', 600)], [false, true]);
same([$cache->increment('n', 5), $cache->decrement('n')], [5, 4]);
same([$cache->pull('a'), $cache->has('a')], ['x', false]);
[$one, $two] = [$cache->lock('job', 600), $cache->lock('job', 600)];
same([$one->get(), $two->get(), $one->release(), $two->get()], [true, false, true, true]);
