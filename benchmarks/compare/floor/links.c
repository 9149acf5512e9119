// SPDX-License-Identifier: Apache-2.0
//
// This reads and writes the sockets of one node.
#include "floor.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>

// An event carries the index of a link, or LISTENER.
enum { READ_BYTES = 256 << 10, LISTENER = MAX_LINKS };

Link links[MAX_LINKS];
int link_count = NODES;
static int poller, client_listener;

static void reserve(Buffer *buffer, size_t more) {
    if (buffer->length + more <= buffer->capacity) return;
    buffer->capacity = 2 * (buffer->length + more);
    if (!(buffer->bytes = realloc(buffer->bytes, buffer->capacity))) errx(1, "There is not enough memory.");
}

void put(Buffer *buffer, const void *bytes, size_t length) {
    if (length == 0) return;
    reserve(buffer, length);
    memcpy(buffer->bytes + buffer->length, bytes, length);
    buffer->length += length;
}

void drop(Buffer *buffer, size_t length) {
    buffer->length -= length;
    if (length > 0) memmove(buffer->bytes, buffer->bytes + length, buffer->length);
}

static void watch(int socket, uint32_t name) {
    must(epoll_ctl(poller, EPOLL_CTL_ADD, socket, &(struct epoll_event){EPOLLIN, {.u32 = name}}), "epoll_ctl");
}

void open_poller(int listener) {
    poller = must(epoll_create1(0), "epoll_create1");
    watch(client_listener = listener, LISTENER);
}

void open_link(int index, int socket) {
    must(setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)), "TCP_NODELAY");
    links[index].socket = socket;
    watch(socket, index);
}

// When one node ends, all do.
static void close_link(Link *link) {
    if (link < links + NODES) exit(0);
    close(link->socket);
    link->socket = 0;
    link->is_consumer = false;
    link->input.length = link->output.length = link->tickets.length = 0;
    // Each turn looks at all links, so those of an earlier load must not slow down the next.
    while (link_count > NODES && !links[link_count - 1].socket) link_count--;
}

static void accept_client(void) {
    int socket = must(accept(client_listener, NULL, NULL), "accept"), index = NODES;
    while (index < link_count && links[index].socket) index++;
    if (index == MAX_LINKS) errx(1, "There are more than %d connections.", MAX_LINKS);
    if (index == link_count) link_count++;
    open_link(index, socket);
}

static void read_link(int index) {
    Link *link = &links[index];
    reserve(&link->input, READ_BYTES);
    ssize_t count = recv(link->socket, link->input.bytes + link->input.length, READ_BYTES, MSG_DONTWAIT);
    if (count < 0 && errno == EAGAIN) return;
    if (count <= 0) return close_link(link);
    link->input.length += count;
    size_t used = 0;
    for (long length = 1; length > 0; used += length) {
        const char *bytes = link->input.bytes + used;
        size_t left = link->input.length - used;
        length = index < NODES ? take_frame(index, bytes, left) : take_command(link, bytes, left);
        if (length < 0) return close_link(link);
    }
    drop(&link->input, used);
}

void read_links(bool is_written) {
    struct epoll_event events[MAX_LINKS];
    int count = epoll_wait(poller, events, MAX_LINKS, is_written ? -1 : 1);
    for (int index = 0; index < count; index++) {
        if (events[index].data.u32 == LISTENER) accept_client();
        else read_link(events[index].data.u32);
    }
}

bool write_links(void) {
    bool is_written = true;
    for (Link *link = links; link < links + link_count; link++) {
        if (link->output.length == 0) continue;
        ssize_t count = send(link->socket, link->output.bytes, link->output.length, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (count >= 0) drop(&link->output, count);
        else if (errno != EAGAIN) close_link(link);
        is_written &= link->output.length == 0;
    }
    return is_written;
}
