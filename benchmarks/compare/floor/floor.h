// SPDX-License-Identifier: Apache-2.0
//
// The floor does only what three nodes must do to answer a durable write, and so shows what a machine allows.
//
// A node forwards the bytes of its clients' commands to the leader, which sends them on to both followers. Each node
// writes them to a preallocated file, and a command is answered when two nodes have synced it. Nothing is applied or
// read back, and there are no elections.
#pragma once
#define _GNU_SOURCE
#include <err.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { NODES = 3, LEADER = 0, MAX_LINKS = 1024 };

typedef struct {
    char *bytes;
    size_t length, capacity;
} Buffer;

// A connection to a node or a client. A free one has the socket 0.
typedef struct {
    int socket;
    bool is_consumer;
    Buffer input, output, tickets;
} Link;

// The number of this node.
extern int me;
// The connections, of which the first lead to the nodes and the others to clients.
extern Link links[MAX_LINKS];
extern int link_count;

// Ends the program if a system call has failed.
static inline long must(long result, const char *what) {
    if (result < 0) err(1, "%s", what);
    return result;
}

// MARK: links.c

void put(Buffer *buffer, const void *bytes, size_t length);
void drop(Buffer *buffer, size_t length);
void open_link(int index, int socket);
// Reads all that has arrived. It waits for the first event, but only briefly if some output is left.
void read_links(bool is_written);
// Gives each link one write, the nodes' first. Returns false if a socket did not take everything.
bool write_links(void);
void open_poller(int listener);

// MARK: log.c

void open_log(void);
// Returns the number of the command among those of this node's clients.
uint64_t propose(const char *command, size_t length);
bool is_committed(uint64_t number);
// Returns the length of the frame, or 0 if it is incomplete.
long take_frame(int node, const char *bytes, size_t length);
// Sends on what was proposed. The leader also tells of commits.
void replicate(void);
// Returns false if there was nothing to write.
bool sync_log(void);

// MARK: clients.c

// Returns the length of the command, 0 if it is incomplete, or -1 if it is no command.
long take_command(Link *client, const char *bytes, size_t length);
void answer_clients(void);
