// SPDX-License-Identifier: Apache-2.0
//
// Usage: floor PORT PORT PORT
//
// Three processes serve on 127.0.0.1 until one of them is ended, and keep their logs in the current folder. The first
// one leads.
#include "floor.h"

#include <arpa/inet.h>

int me;

static int listen_at(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int listener = must(socket(AF_INET, SOCK_STREAM, 0), "socket");
    must(bind(listener, (struct sockaddr *)&address, sizeof address), "bind");
    must(listen(listener, MAX_LINKS), "listen");
    return listener;
}

// A pair of Unix sockets would be cheaper than what real nodes use.
static void connect_over_tcp(int *one, int *other) {
    int listener = listen_at(0);
    struct sockaddr_in address;
    must(getsockname(listener, (struct sockaddr *)&address, &(socklen_t){sizeof address}), "getsockname");
    *one = must(socket(AF_INET, SOCK_STREAM, 0), "socket");
    must(connect(*one, (struct sockaddr *)&address, sizeof address), "connect");
    *other = must(accept(listener, NULL, NULL), "accept");
    close(listener);
}

// Each follower is connected to the leader before it parts, so neither has to wait for the other.
static void start_nodes(char **ports) {
    int sockets[NODES] = {0};
    for (int follower = LEADER + 1; follower < NODES && me == LEADER; follower++) {
        connect_over_tcp(&sockets[LEADER], &sockets[follower]);
        if (must(fork(), "fork") == 0) me = follower;
        for (int node = 0; node <= follower; node++) {
            bool is_needed = (me == LEADER) != (node == LEADER);
            if (is_needed) continue;
            close(sockets[node]);
            sockets[node] = 0;
        }
    }
    open_poller(listen_at(atoi(ports[me])));
    for (int node = 0; node < NODES; node++)
        if (sockets[node]) open_link(node, sockets[node]);
}

int main(int count, char **arguments) {
    if (count != 1 + NODES) errx(2, "Usage: floor PORT PORT PORT");
    start_nodes(arguments + 1);
    open_log();
    for (bool is_written = true;;) {
        read_links(is_written);
        // The entries leave before the sync, so that the leader's disk works while its followers' disks do.
        do {
            replicate();
            answer_clients();
            is_written = write_links();
        } while (sync_log());
    }
}
