#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This part of test.sh checks that the Dockerfile reuses what it has compiled.

if [ -n "${SYNCLINE_DOCKER_BINARY:-}" ]; then
    NOTES+=("The reuse of compiled dependencies was NOT tested, because the images got a ready program.")
    return
fi

step "a change of the sources and the tests compiles no dependency again"
# The name of the work folder makes the change a new one, for which no earlier run has left a layer.
for file in Sources/Program/syncline/Main.swift Tests/TidyTests/SourceTree.swift; do
    sed -i "\$a // $WORK" "../../$file"
done
quietly docker build --progress plain --file Dockerfile \
    --build-arg "BUILD_IMAGE=$BUILD_IMAGE" --build-arg "RUNTIME_IMAGE=$RUNTIME_IMAGE" ../..
grep Compiling "$WORK/output" || fail "The changed source was not compiled."
if grep -qE 'Compiling (_?NIO|Crypto |X509|ArgumentParser|\S+\.cc)' "$WORK/output"; then
    fail "Dependencies were compiled again."
fi
