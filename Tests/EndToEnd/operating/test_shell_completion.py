# SPDX-License-Identifier: Apache-2.0
"""Presses Tab in real shells, and formats the man page."""

import os
import re
import select

import pytest

from harness import eventually, program, run, same, spawn

# Each case has what is typed, and what Tab adds to it.
CASES = [
    ("compl", "etion"),
    ("completion z", "sh"),
    ("help queue publ", "ish"),
    ("lock report --mode sh", "ared"),
    ("node --client-p", "ort"),
    ("node --insecure --log-level=warn", "ing"),
    ("config check --peers a=b:1 --config sam", "ple.conf"),
    ("demo --data-dir sam", "ple.conf"),
    ("health --tls-ca=sam", "ple.conf"),
    ("backup --http a:1 sam", "ple.conf"),
    ("lock report -- sha224", "sum"),
    ("cache get sam", ""),
    ("unknown compl", ""),
]
ZSH = "bindkey -e; autoload compinit; "
SHELLS = [
    pytest.param(("bash --norc", "source <(syncline completion bash)"), id="bash", marks=pytest.mark.needs("bash")),
    pytest.param(("zsh -f", ZSH + "compinit -u; source <(syncline completion zsh)"), id="zsh-sourced",
                 marks=pytest.mark.needs("zsh")),
    pytest.param(("zsh -f", ZSH + "fpath+=($PWD); compinit -u"), id="zsh-autoloaded", marks=pytest.mark.needs("zsh")),
]


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """Returns the options that run a shell in a folder with the program and one file to complete."""
    folder = tmp_path_factory.mktemp("home")
    (folder / "syncline").symlink_to(program())
    (folder / "sample.conf").touch()
    (folder / "_syncline").write_text(run(program(), "completion", "zsh").stdout)
    return {"cwd": folder, "env": {"PATH": f"{folder}:{os.environ['PATH']}", "HOME": folder, "TERM": "vt100"}}


@pytest.fixture(scope="module", params=SHELLS)
def completed(request, home):
    """Yields a function that types a line and Tab into a shell on a terminal, and returns what the line becomes."""
    shell, set_up = request.param
    terminal, theirs = os.openpty()
    process = spawn("setsid", "--ctty", *shell.split(), stdin=theirs, stdout=theirs, stderr=theirs, **home)
    os.close(theirs)
    screen = bytearray()

    def shown(pattern):
        while select.select([terminal], [], [], 0)[0]:
            screen.extend(os.read(terminal, 65536))
        return re.search(pattern, screen.decode(errors="replace"), re.DOTALL)

    def completed(typed):
        screen.clear()
        # Ctrl-A goes to the start of the line, so that the completed line is printed instead of being run.
        os.write(terminal, f"syncline {typed}\t\x01echo line$((6*7)) \n".encode())
        return eventually(f"{shell} completes {typed}", lambda: shown(r"line42 syncline (.*?)\r\n.*prompt42"))[1]

    try:
        os.write(terminal, f"{set_up}; PS1=prompt$((6*7))\n".encode())
        eventually(f"{shell} has started", lambda: shown("prompt42"))
        yield completed
    finally:
        process.kill()
        process.wait()
        os.close(terminal)


@pytest.fixture(scope="module")
def manual():
    # The packages fill in the date.
    return run(program(), "manual").stdout.replace('""', "2026-01-01", 1)


@pytest.fixture(scope="module")
def page(manual):
    return re.sub(".\b", "", run("mandoc", "-Tutf8", "-Owidth=1000", input=manual).stdout)


@pytest.mark.needs("setsid")
@pytest.mark.parametrize("typed, added", CASES)
def test_tab_completes_commands_settings_and_files(completed, typed, added):
    same(completed(typed), typed + added)


@pytest.mark.needs("fish")
@pytest.mark.parametrize("typed, added", CASES)
def test_fish_offers_commands_settings_and_files(home, typed, added):
    script = "syncline completion fish | source; complete -C $argv[1]"
    done = run("fish", "--no-config", "-c", script, f"syncline {typed}", **home)
    same(done.stderr, "")
    offers = [line.split("\t")[0] for line in done.stdout.splitlines()]
    same(" ".join(typed.split()[:-1] + offers) if offers else typed, typed + added)


def test_an_unknown_shell_is_refused_with_the_known_ones():
    assert "fish" in run(program(), "completion", "csh", status=64).stderr


@pytest.mark.needs("mandoc")
def test_the_man_page_is_well_formed(manual):
    run("mandoc", "-Tlint", "-Wwarning", input=manual)


@pytest.mark.needs("mandoc")
@pytest.mark.parametrize("command", ["node", "lock", "queue publish", "token create", "bench cache"])
def test_the_man_page_has_a_command_with_all_its_flags(page, command):
    assert f"\n   syncline {command}" in page, f"the man page lacks {command}"
    for flag in re.findall(r"^  (--[a-z-]+)", run(program(), *command.split(), "--help").stdout, re.MULTILINE):
        assert flag in page, f"the man page lacks {flag} of {command}"


@pytest.mark.needs("mandoc")
def test_the_man_page_leaves_out_a_hidden_flag(page):
    assert "--query" not in page
