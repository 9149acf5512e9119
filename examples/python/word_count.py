# SPDX-License-Identifier: Apache-2.0
"""Counts the words of files through a work queue, with retries and dead letters. Several copies share the work."""

import sys
import time
from pathlib import Path

import syncline

client = syncline.Client()
files = client.queue("example.files")


def count_words(message: syncline.Message) -> None:
    path = Path(message.text)
    try:
        # An OSError may pass, so it brings the message back after a growing delay, until its attempts are used up.
        words = len(path.read_text("utf-8").split())
    except UnicodeError:
        print(f"{path.name} is not UTF-8.")
        raise syncline.Reject("The file is not UTF-8.") from None
    # If the worker dies before the ack, the work is done again. That is harmless with SET, unlike with INCRBY.
    client.call("SET", f"example.words.{path}", words, "EX", 3600)
    print(f"{path.name} has {words} words.")


with client:
    files.declare(max_attempts=3)
    for name in sys.argv[1:]:
        files.publish(str(Path(name).absolute()))
    with files.work(count_words, retry_delay=0.1):
        while any(map(files.stats().get, ["ready", "delayed", "in_flight"])):
            time.sleep(0.1)
