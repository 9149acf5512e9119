#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This stands in for the Swift compiler in optimised builds, because SwiftPM takes no flags for single modules of other
# packages. Optimising is half of a module's time, and these modules do none of the work of a request.
shopt -s extglob
case " $* " in
    *" -module-name "@(X509|SwiftASN1|CryptoExtras|ArgumentParser|ArgumentParserToolInfo|NIOEmbedded|ComplexModule)" "* \
        | *" -module-name Syncline"@(Settings|TLS|Node|ClientCommands|NodeCommands)" "*)
        [ "$1" != -frontend ] || set -- "$@" -disable-sil-perf-optzns
        ;;
esac
exec "$SYNCLINE_FRONTEND" "$@"
