# SPDX-License-Identifier: Apache-2.0
"""Both layers of Django Channels send to groups and channels at other nodes. The arguments are three ports."""

import asyncio
import sys

from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer


async def check(kind: type) -> None:
    sender, *layers = [kind(hosts=[f"redis://127.0.0.1:{port}/0?socket_timeout=30"]) for port in sys.argv[1:]]
    members = [(layer, await layer.new_channel()) for layer in layers]
    for layer, name in members:
        await layer.group_add("room", name)
        # The layer does not wait for SUBSCRIBE's answer, and a message before that would be lost.
        while kind is RedisPubSubChannelLayer and not await hears(sender, layer, name):
            pass
    for number in range(50):
        waits = [asyncio.create_task(receive(layer, name)) for layer, name in members]
        await sender.group_send("room", {"type": "chat", "number": number})
        assert await asyncio.gather(*waits) == [number, number]
    for number in range(50):
        await sender.send(members[0][1], {"type": "chat", "number": number})
    assert [await receive(*members[0]) for _ in range(50)] == list(range(50))
    await layers[0].group_discard("room", members[0][1])
    await sender.group_send("room", {"type": "chat", "number": 1})
    await sender.send(members[0][1], {"type": "chat", "number": 2})
    assert [await receive(*member) for member in members] == [2, 1]
    for layer in sender, *layers:
        await layer.flush()


async def hears(sender: RedisPubSubChannelLayer, layer: RedisPubSubChannelLayer, name: str) -> bool:
    # A receive that is cancelled would unsubscribe, so this looks into the layer's inbox.
    await sender.group_send("room", {"type": "probe"})
    return not layer.channels[name].empty()


async def receive(layer: RedisChannelLayer, name: str) -> object:
    while (message := await asyncio.wait_for(layer.receive(name), 20))["type"] == "probe":
        pass
    return message["number"]


for each in RedisChannelLayer, RedisPubSubChannelLayer:
    asyncio.run(check(each))
