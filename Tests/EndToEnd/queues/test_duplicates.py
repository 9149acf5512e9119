# SPDX-License-Identifier: Apache-2.0
"""The command line tells of a duplicate, and a cancelled message frees its id."""

import json

from harness import Cluster, run, same


def test_a_message_is_rescheduled_by_cancelling_it():
    def queue(*words):
        return run(cluster.binary, "queue", *words, "--endpoint", cluster[0].endpoint)

    def publish(body, *options):
        return queue("publish", "reminders", body, "--id", "meeting-7", *options)

    with Cluster(1) as cluster:
        cluster.start()
        first, again = publish("at nine", "--delay", "1h"), publish("at eight")
        name = first.stdout.strip()
        same((first.stderr, again.stdout), ("", first.stdout))
        same(again.stderr, f"the message was not stored, because {name} has the same --id\n")
        same(json.loads(publish("at eight", "--output", "json").stdout), {"ids": [name], "duplicates": [name]})
        queue("cancel", "reminders", name)
        same(json.loads(publish("at eight", "--output", "json").stdout)["duplicates"], [])
        same(queue("receive", "reminders", "--bodies").stdout.strip(), "at eight")
