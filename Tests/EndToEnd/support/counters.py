# SPDX-License-Identifier: Apache-2.0
"""Programs that increment a key for each line of input, and print the result or 0.

Their arguments are the key and the ports of the Sentinels. The variables CA and TOKEN are optional.
"""

import contextlib
import subprocess
import sys
from collections.abc import Iterator

from harness import Cluster, eventually, spawn

PYTHON = """
import os, sys, redis, redis.backoff, redis.retry
access = {"password": os.getenv("TOKEN"), "retry": redis.retry.Retry(redis.backoff.NoBackoff(), 0)}
if ca := os.getenv("CA"):
    access |= {"ssl": True, "ssl_ca_certs": ca}
nodes = [("127.0.0.1", int(port)) for port in sys.argv[2:]]
sentinel = redis.Sentinel(nodes, sentinel_kwargs={"socket_timeout": 1, **access}, socket_timeout=4, **access)
client = sentinel.master_for("syncline")
for _ in sys.stdin:
    try:
        print(client.incr(sys.argv[1]), flush=True)
    except redis.RedisError as error:
        print(0, error, flush=True)
"""
RUBY = """
require "redis"
key, *ports = ARGV
nodes = ports.map { |port| {host: "127.0.0.1", port: port.to_i, password: ENV["TOKEN"]} }
tls = ENV["CA"] ? {ssl: true, ssl_params: {ca_file: ENV["CA"]}} : {}
client = Redis.new(url: "redis://syncline", sentinels: nodes, password: ENV["TOKEN"], timeout: 4, **tls)
$stdout.sync = true
$stdin.each_line { puts((client.incr(key) rescue "0 #{$!}")) }
"""
PHP = """
require 'Predis/Autoloader.php';
Predis\\Autoloader::register();
$nodes = array_map(fn ($port) => "tcp://127.0.0.1:$port?timeout=1&read_write_timeout=1", array_slice($argv, 2));
$client = new Predis\\Client($nodes,
    ['replication' => 'sentinel', 'service' => 'syncline', 'parameters' => ['read_write_timeout' => 4]]);
while (fgets(STDIN)) {
    try { echo $client->incr($argv[1]), "\\n"; } catch (Exception $error) { echo "0 {$error->getMessage()}\\n"; }
}
"""
PROGRAMS = {"redis-py": (sys.executable, "-c", PYTHON), "redis-rb": ("ruby", "-e", RUBY), "Predis": ("php", "-r", PHP)}


class Counter:
    def __init__(self, name: str, process: subprocess.Popen[str]) -> None:
        self.name = name
        self.process = process
        self.value = 0

    def step(self) -> bool:
        print(file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        print(self.name, line, end="")
        if value := int(line.split()[0]):
            assert value > self.value, f"The counter of {self.name} went back."
            self.value = value
        return value > 0

    def go_on(self) -> None:
        for _ in range(10):
            eventually(f"{self.name} goes on", self.step, within=60)


@contextlib.contextmanager
def counting(name: str, cluster: Cluster, ports: list[int]) -> Iterator[Counter]:
    with spawn(*PROGRAMS[name], name, *ports, env={"CA": cluster.ca, "TOKEN": cluster.token}, text=True,
               stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            yield Counter(name, process)
        finally:
            process.kill()
