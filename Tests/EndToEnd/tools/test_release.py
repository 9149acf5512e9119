# SPDX-License-Identifier: Apache-2.0
"""The files of `make release`, and the workflow that calls it. `make package-test` tries the .deb and the tarball."""

import json
import platform
import re
import sys

import pytest

from harness import ROOT, program, run
from harness.machine import c_compiler, find

PACKAGE = ROOT / "deploy/package"
ACTIONLINT = find("actionlint") or str(ROOT / ".build-tools/actionlint/bin/actionlint")
HAS_NEWER_GLIBC = [int(part) for part in re.findall(r"\d+", platform.libc_ver()[1])] > [2, 36]


@pytest.mark.skipif(HAS_NEWER_GLIBC, reason="A program that is built on this glibc does not run on RHEL 9.")
@pytest.mark.needs("swift", "git", "strip", "helm", str(ROOT / ".build-tools/release/bin/wheel"))
def test_both_wheels_install_into_one_environment_and_run_without_swift(tmp_path):
    files, venv = tmp_path / "release", tmp_path / "venv"
    described = run(program(), "version").stdout
    version, machine = described.split()[1], platform.machine()
    run(PACKAGE / "build.sh", program(), files, "wheels", "chart", "dependencies", timeout=180)

    wheels = [f"syncline_server-{version}-py3-none-manylinux_2_34_{machine}.whl",
              f"syncline-{version}-py3-none-any.whl"]
    dependencies = f"syncline-{version}-linux-{machine}-dependencies.txt"
    checked = run("sha256sum", "--check", "SHA256SUMS", cwd=files, env={"LC_ALL": "C"}).stdout.splitlines()
    assert set(checked) == {f"{name}: OK" for name in [*wheels, dependencies, f"syncline-{version}.tgz"]}
    listed = (files / dependencies).read_text()
    assert "Swift version" in listed
    for pin in json.loads((ROOT / "Package.resolved").read_text())["pins"]:
        assert pin["state"]["revision"] in listed

    run(sys.executable, "-m", "venv", "--without-pip", venv)
    run(sys.executable, "-m", "pip", "--python", venv / "bin/python", "install", "--no-index", *wheels,
        cwd=files, timeout=120)
    bare = "env", "--ignore-environment", f"PATH={venv}/bin"
    assert run(*bare, "syncline", "version", cwd=tmp_path).stdout == described
    assert run(*bare, "python", "-c", "import syncline; print(syncline.__version__)").stdout.strip() == version
    [notice] = venv.glob("lib/*/site-packages/syncline_server-*.dist-info/licenses/NOTICE")
    assert "swift-nio-ssl" in notice.read_text()
    versions = re.findall(r"GLIBC_2\.(\d+)", run("objdump", "-p", venv / "bin/syncline").stdout)
    assert max(map(int, versions)) <= 34


@pytest.mark.needs("c-compiler", "objdump")
@pytest.mark.parametrize("library, symbol_version, lacking", [
    ("libm.so.6", "GLIBC_2.4", None),
    ("libm.so.6", "GLIBC_2.34", None),
    ("libm.so.6", "GLIBC_2.35", "GLIBC_2.35"),
    ("libm.so.6", "GLIBC_ABI_DT_RELR", "GLIBC_ABI_DT_RELR"),
    ("libstdc++.so.6", "GLIBCXX_3.4.30", "GLIBCXX_3.4.30"),
    ("libcurl.so.4", "GLIBC_2.4", "libcurl.so.4"),
])
def test_a_program_that_needs_more_than_rhel_9_has_is_refused(tmp_path, library, symbol_version, lacking):
    (tmp_path / "versions").write_text(f"{symbol_version} {{ global: needed; }};")
    build = c_compiler(), "-shared", "-fPIC", "-nostdlib", "-xc", "-", "-xnone"
    run(*build, f"-Wl,-soname,{library},--version-script,versions", "-o", "library.so",
        input="void needed(void) {}", cwd=tmp_path)
    run(*build, "library.so", "-o", "user", input="void needed(void); void use(void) { needed(); }", cwd=tmp_path)
    done = run(PACKAGE / "portable.sh", tmp_path / "user", status=1 if lacking else 0)
    assert not lacking or f"needs {lacking}," in done.stderr


@pytest.mark.needs("git", "make")
def test_a_tree_with_changes_is_refused(tmp_path):
    run("git", "init", tmp_path)
    (tmp_path / "forgotten.swift").touch()
    refusal = run("make", "--file", ROOT / "Makefile", "release", cwd=tmp_path, status=2).stderr
    assert "clean commit" in refusal and "forgotten.swift" in refusal


@pytest.mark.needs(ACTIONLINT)
def test_actionlint_accepts_the_workflow():
    run(ACTIONLINT, ROOT / ".github/workflows/release.yml")
