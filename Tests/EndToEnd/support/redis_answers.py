# SPDX-License-Identifier: Apache-2.0
"""Transactions and scripts must get the same answers from Syncline as from a real Redis.

A line is a conversation with an empty server, in which `|` separates the commands. A command that begins with `>` goes
over a second connection, and with Syncline to another node. `@` stands for a prefix that only this line uses.
"""

import shlex

from harness import Client

CONVERSATIONS = r"""
MULTI|EXEC|EXEC|DISCARD|UNWATCH
MULTI|SET @a 1|INCR @b|APPEND @c x|GET @a|MGET @a @b @c @d|>MGET @a @b @c|EXEC|>MGET @a @b @c
MULTI|SET @a 1|DISCARD|GET @a
MULTI|SET @a 1|SET @b|SET @c 1|EXEC|MGET @a @c
SET @t text|MULTI|SET @a 1 FOO|EXPIRE @t x|INCR @t|INCR @b|EXEC|MGET @a @b @t
MULTI|PING|ECHO hi|SELECT 0|SET @a 1 EX 1000|TTL @a|PERSIST @a|TTL @a|TYPE @a|STRLEN @a|EXISTS @a @a @b|EXEC
MULTI|SET @a 1|DEL @a|INCR @a|GETDEL @a|SETNX @a 5|GETSET @a 6|SETRANGE @a 2 x|GETRANGE @a 0 0|EXEC|>GET @a
MSET @a 1 @b 2 @c 3|MULTI|DEL @a @b @d|UNLINK @c|MSET @a 4 @a 5|INCRBYFLOAT @a 0.5|EXEC|>MGET @a @b @c
SET @a 1|WATCH @a @b|MULTI|INCR @a|INCR @c|EXEC
SET @a 1|WATCH @a|>SET @a 1|MULTI|INCR @b|EXEC|GET @b|MULTI|INCR @b|EXEC
WATCH @a|>SET @a 1|>DEL @a|MULTI|SET @a 2|EXEC|GET @a
SET @a 1|WATCH @a|>EXPIRE @a 1000|MULTI|PING|EXEC
SET @a 1|WATCH @a|INCR @a|UNWATCH|MULTI|INCR @a|EXEC
SET @a 1|WATCH @a|>SET @a 2 NX|>GET @a|MULTI|INCR @a|EXEC
MULTI|SET @a 1|RESET|>GET @a
MSETNX @a 1 @b 2|MSETNX @b 3 @c 4|>MGET @a @b @c
SET @a 1 EX 1000|RENAME @a @b|>MGET @a @b|PERSIST @b|RENAME @a @b|RENAME @b @b|SET @c 3|RENAMENX @b @c|RENAMENX @b @d
SET @a 1 EX 1000|COPY @a @b|INCR @a|COPY @a @b|COPY @a @b REPLACE|COPY @x @b|>MGET @a @b|PERSIST @b
MULTI|SET @a 1|RENAME @a @b|EVAL "return redis.call('INCR', KEYS[1])" 1 @b|GET @b|RENAME @a @c|EXEC|>MGET @a @b
EVAL "return {1, 2.9, 'x', true, false, {ok='fine'}, {KEYS[1], ARGV[1]}, nil, 3}" 1 @a b
EVAL "return redis.error_reply('MINE no')" 0|EVAL "return redis.status_reply('FINE')" 0
EVAL "return 1" -1|EVAL "return 1" 2 @a|EVAL "return 1" x|EVAL "return 1"
SET @t text|EVAL "return redis.pcall('INCR', KEYS[1])" 1 @t|EVAL "return redis.call('INCR', KEYS[1])" 1 @t
EVAL "return redis.call('NOSUCH')" 0|EVAL "return redis.call('MULTI')" 0|EVAL "return redis.call('GET')" 0
EVAL "x = 1" 0|EVAL "return x" 0|EVAL "error('mine')" 0
EVAL_RO "return redis.call('SET', KEYS[1], 1)" 1 @a|EVAL_RO "return redis.call('GET', KEYS[1])" 1 @a
SET @a @b|SET @b 7|EVAL "return redis.call('INCR', redis.call('GET', KEYS[1]))" 1 @a|>GET @b
EVAL "redis.call('SET', KEYS[1], 0.5, 'EX', 1000) return redis.call('TTL', KEYS[1])" 1 @a|>GET @a|>PERSIST @a
SET @a 1 EX 1000|EVAL "return redis.call('INCRBY', KEYS[1], redis.call('GET', KEYS[1]))" 1 @a|>PERSIST @a
EVAL "return redis.call('SET', KEYS[1], cjson.encode({n = {1, 2}}))" 1 @a|>GET @a
SCRIPT LOAD "return 'loaded'"|>EVALSHA b534286061d4b9e4026607613b95c06c06015ae8 0|SCRIPT FLUSH|EVALSHA b534286061d4b9e4026607613b95c06c06015ae8 0
""".strip().splitlines()  # noqa: E501


def check_conversation(nodes, redis_port, number, prefix="answers:"):
    differences = []
    ours, theirs = [nodes[0].resp(), nodes[1].resp()], [Client(redis_port), Client(redis_port)]
    for command in CONVERSATIONS[number].replace("@", f"{prefix}{number}:").split("|"):
        side, words = command.startswith(">"), shlex.split(command.lstrip(">"))
        answer, wanted = ours[side](*words), theirs[side](*words)
        if (answer, type(answer)) != (wanted, type(wanted)):
            differences.append(f"{command}: Redis says {wanted!r}, but Syncline says {answer!r}")
    assert not differences, "\n".join(differences)
