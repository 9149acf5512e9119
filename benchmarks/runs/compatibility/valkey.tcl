# SPDX-License-Identifier: Apache-2.0
#
# This runs units of Valkey's tests against a server that is already running, and prints one line for each test:
#
#     cd VALKEY_CHECKOUT; tclsh valkey.tcl PORT FILE_OF_NAMES_TO_SKIP UNIT …
#
# Valkey's own runner would do, but it begins with FUNCTION FLUSH, and one failure there spoils the tests that follow.

proc contents {path} {
    set file [open $path]
    try { read $file } finally { close $file }
}

# What follows this comment in their file would start their runner.
set helper [contents tests/test_helper.tcl]
eval [string range $helper 0 [string first "# parse arguments" $helper]-1]

set ::port [lindex $argv 0]
set ::left_out [split [contents [lindex $argv 1]] \n]
set ::external 1
set ::durable 1
set ::ignoreencoding 1
set ::ignoredigest 1
set ::test_server_fd none
set ::denytags {repl needs:repl needs:debug needs:pfdebug needs:config-maxmemory}

proc send_data_packet {channel status text {elapsed 0}} {
    # Nobody enters a group that its tags rule out, so its tests cannot be counted.
    if {$status eq "ignore" && [lindex [info level -1] 0] ne "valkey_test"} { set status group }
    if {$status in {ok err skip ignore variant group}} { puts "$status\t[string map {\n \t} $text]" }
    if {$status eq "err" && [llength $::servers]} reconnect
}

proc run_external_server_test {code overrides} \
    [string map {{r function flush} {}} [info body run_external_server_test]]

# Sharded channels are tagged as needing a server of their own, which only the tests of replication do.
rename start_server valkey_start_server
proc start_server {options code} {
    if {![string match *replicaof* $code]} { regsub {(pubsubshard) external:skip} $options {\1} options }
    uplevel 1 [list valkey_start_server $options $code]
}

# The settings of Redis' encodings, tables, sizes and files never reach the server.
rename r valkey_r
proc r {args} {
    lassign $args command action name
    set settings {^((hash|set|zset|list|stream-node|proto)-(max|compress)-|save$|tracking-table-max-keys$)}
    if {$command eq "config" && [regexp $settings $name]} {
        return [expr {$action eq "get" ? [list $name 128] : "OK"}]
    }
    valkey_r {*}$args
}

# A reply that never comes fails its test, instead of stopping the run.
rename ::valkey::valkey_read_reply ::valkey::read_without_deadline
proc ::valkey::valkey_read_reply {id channel} {
    if {[chan pending input $channel] == 0} {
        set timer [after 35000 {set ::has_reply 0}]
        fileevent $channel readable {set ::has_reply 1}
        vwait ::has_reply
        after cancel $timer
        fileevent $channel readable {}
        if {!$::has_reply} { error "assertion:No reply came within 35 s." }
    }
    read_without_deadline $id $channel
}

# The unit of scripts runs four times: with EVAL and with FUNCTION, and by the names `redis` and `server`.
rename test valkey_test
proc test {name args} {
    upvar is_eval is_eval script_compatibility_api api
    if {[info exists is_eval] && !($is_eval && $api eq "redis")} { return [send_data_packet none variant $name] }
    foreach line $::left_out {
        if {$line eq $name || ([string match "~ *" $line] && [string match [string range $line 2 end] $name])} {
            return [send_data_packet none skip $line]
        }
    }
    # It counts on the FLUSHDB at the end of the test before it, which is left out.
    if {$name eq "MOVE basic usage"} { r flushdb }
    uplevel 1 [list valkey_test $name {*}$args]
}

foreach unit [lrange $argv 2 end] {
    set ::curfile tests/$unit.tcl
    apply {{path} { source $path }} $::curfile
}
