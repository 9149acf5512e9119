// SPDX-License-Identifier: Apache-2.0
//
// This replicates and syncs the log.
#include "floor.h"

#include <fcntl.h>

enum { BLOCK = 4096, FILE_BYTES = 64 << 20 };

// A place in the log, given by how many commands of each node's clients stand before it.
typedef struct {
    uint64_t from[NODES];
} Position;

typedef struct {
    enum { FORWARD, APPEND, SYNCED, COMMIT } kind;
    size_t length;
    Position position;
} Frame;

// The commands that are neither forwarded nor appended yet, and the place behind them.
static Buffer waiting;
static Position taken;
// The commands that are appended but not written yet, and the place behind them.
static Buffer unwritten;
static Position end;
static Position commit;
// What the leader knows of each node.
static Position synced[NODES], told[NODES];
static int file;
static off_t offset;

static uint64_t total(Position position) { return position.from[0] + position.from[1] + position.from[2]; }

// The file is filled first, so that a sync has no metadata to write.
void open_log(void) {
    char path[32];
    snprintf(path, sizeof path, "node-%d.log", me);
    file = must(open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600), path);
    static const char zeros[BLOCK];
    for (off_t at = 0; at < FILE_BYTES; at += BLOCK) must(pwrite(file, zeros, BLOCK, at), path);
    must(fsync(file), path);
}

uint64_t propose(const char *command, size_t length) {
    put(&waiting, command, length);
    return ++taken.from[me];
}

bool is_committed(uint64_t number) { return number <= commit.from[me]; }

static void send_frame(int node, Frame frame, const char *body) {
    put(&links[node].output, &frame, sizeof frame);
    put(&links[node].output, body, frame.length);
}

static void append(Position position, const char *bytes, size_t length) {
    end = position;
    put(&unwritten, bytes, length);
}

// What two nodes have synced is committed.
static void note_synced(int node, Position position) {
    synced[node] = position;
    for (int other = 0; other < NODES; other++) {
        Position both = total(synced[other]) < total(position) ? synced[other] : position;
        if (other != node && total(both) > total(commit)) commit = both;
    }
}

long take_frame(int node, const char *bytes, size_t length) {
    Frame frame;
    if (length < sizeof frame) return 0;
    memcpy(&frame, bytes, sizeof frame);
    if (length < sizeof frame + frame.length) return 0;
    switch (frame.kind) {
    case FORWARD:
        put(&waiting, bytes + sizeof frame, frame.length);
        taken.from[node] = frame.position.from[node];
        break;
    case APPEND: append(frame.position, bytes + sizeof frame, frame.length); break;
    case SYNCED: note_synced(node, frame.position); break;
    case COMMIT: commit = frame.position; break;
    }
    return sizeof frame + frame.length;
}

static void lead(void) {
    append(taken, waiting.bytes, waiting.length);
    for (int node = 0; node < NODES; node++) {
        if (node == me) continue;
        if (waiting.length > 0) send_frame(node, (Frame){APPEND, waiting.length, end}, waiting.bytes);
        // Only a node whose clients wait for a commit is told of it.
        if (commit.from[node] > told[node].from[node]) send_frame(node, (Frame){COMMIT, 0, told[node] = commit}, NULL);
    }
}

void replicate(void) {
    if (me == LEADER) lead();
    else if (waiting.length > 0) send_frame(LEADER, (Frame){FORWARD, waiting.length, taken}, waiting.bytes);
    waiting.length = 0;
}

bool sync_log(void) {
    if (unwritten.length == 0) return false;
    if (offset + unwritten.length > FILE_BYTES) offset = 0;
    if (pwrite(file, unwritten.bytes, unwritten.length, offset) != (ssize_t)unwritten.length)
        err(1, "The log cannot be written");
    must(fdatasync(file), "fdatasync");
    offset += unwritten.length;
    unwritten.length = 0;
    if (me == LEADER) note_synced(me, end);
    else send_frame(LEADER, (Frame){SYNCED, 0, end}, NULL);
    return true;
}
