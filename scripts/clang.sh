#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This stands in for the C compiler. Most of the 529 files of the two BoringSSLs take longer to parse their library's
# headers than to compile, so they get those precompiled. SwiftPM could give only one such header to all libraries.
flags=() source='' object='' previous=''
for word in "$@"; do
    case $previous:$word in
        -c:*) source=$word ;;
        -o:*) object=$word ;;
        -MT:* | -MF:* | *:-MD | *:-MT | *:-MF | *:-c | *:-o) ;;
        *) flags+=("$word") ;;
    esac
    previous=$word
done
[[ $source =~ ^(.*/(C[A-Za-z]+BoringSSL))/(crypto|ssl)/.*\.cc$ ]] || exec "$SYNCLINE_CLANG" "$@"
root=${BASH_REMATCH[1]} library=${BASH_REMATCH[2]} part=${BASH_REMATCH[3]}
header=${object%/"$library".build/*}/$library.build/$part-headers
# A precompiled header forgets the pragmas that give the symbols their prefix. Without this name, macros do that.
clang=("$SYNCLINE_CLANG" -U__PRAGMA_REDEFINE_EXTNAME)

precompile() {
    {
        printf '#include <%s>\n' algorithm array iterator optional string_view \
            "$library"_{asn1t,bn,bytestring,err,evp,mem,x509}.h
        printf '#include "%s"\n' "$root"/{"$part/internal",crypto/mem_internal}.h
    } >"$header.hpp"
    "${clang[@]}" "${flags[@]}" -fpch-instantiate-templates "$header.hpp" -o "$header.pch"
}

{ flock 9 && { [ -e "$header.hpp" ] || precompile; }; } 9>"$header.lock" 2>/dev/null
# The compiler refuses a header that is missing, stale or made with other flags, and the file then goes without.
"${clang[@]}" -include-pch "$header.pch" "$@" 2>/dev/null || exec "${clang[@]}" "$@"
