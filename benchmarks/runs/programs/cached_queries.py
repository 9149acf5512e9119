# SPDX-License-Identifier: Apache-2.0
"""django-cacheops caches queries at one node, invalidates them at a second, and reads them at a third.

The arguments are the number of queries and three ports. Each step is a process, because the library has one client.
"""

import multiprocessing
import sys
from concurrent.futures import ThreadPoolExecutor

import django
from django.conf import settings
from django.db import connection

COUNT, *PORTS = map(int, sys.argv[1:])
# Each miss is a commit across shards, which a web server's threads share.
THREADS = 16


def step(name: str, port: int) -> None:
    settings.configure(
        INSTALLED_APPS=["django.contrib.sites", "cacheops"], CACHEOPS={"sites.*": {"ops": "all", "timeout": 3_600}},
        CACHEOPS_REDIS=f"redis://127.0.0.1:{port}/0?socket_timeout=60",
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "sites.sqlite"}})
    django.setup()
    from django.contrib.sites.models import Site

    def expect(wanted: str) -> None:
        # The queries differ, but all depend on the same row, so one set names them all.
        with ThreadPoolExecutor(THREADS) as server:
            names = list(server.map(lambda number: Site.objects.get(id=1, id__lt=2 + number).name, range(COUNT)))
        assert set(names) == {wanted}, f"only {names.count(wanted)} of {COUNT} queries returned {wanted!r}"

    if name == "fill":
        with connection.schema_editor() as editor:
            editor.create_model(Site)
        Site.objects.create(id=1, name="old")
        expect("old")
    elif name == "change":
        # The library does not see this change, so the old name proves that the queries are cached.
        connection.cursor().execute("UPDATE django_site SET name = 'unseen'")
        expect("old")
        Site(id=1, name="new").save()
    else:
        expect("new")


for arguments in zip(["fill", "change", "read"], PORTS):
    process = multiprocessing.get_context("fork").Process(target=step, args=arguments)
    process.start()
    process.join()
    if process.exitcode:
        sys.exit(1)
