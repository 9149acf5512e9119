// SPDX-License-Identifier: Apache-2.0
//
// Clients speak RESP. GET is answered with 100 bytes and is not logged. Every other command is logged and answered +OK,
// also each one of a transaction. A connection that has sent QUEUE.SUBSCRIBE is pushed its share of the messages that
// are published at its node.
#include "floor.h"

#define TEN(text) text text text text text text text text text text
#define VALUE "$100\r\n" TEN(TEN("x")) "\r\n"
#define MESSAGE ">3\r\n$13\r\nqueue-message\r\n$1\r\nq\r\n%2\r\n$7\r\nreceipt\r\n$1\r\nr\r\n$4\r\nbody\r\n" VALUE
#define PUT_TEXT(buffer, text) put(buffer, text, sizeof(text) - 1)

enum { MAX_NUMBER = 1 << 20 };

// A command that waits for its answer, with its number in the log if it has one.
typedef struct {
    enum { WRITE, READ, PUBLISH } kind;
    uint64_t number;
} Ticket;

// Reads a line such as `$5`. Returns what follows it, or NULL if it is incomplete. `number` is -1 if it is wrong.
static const char *take_number(const char *at, const char *end, char kind, long *number) {
    const char *newline = memchr(at, '\n', end - at);
    if (!newline) return NULL;
    *number = *at == kind ? 0 : -1;
    for (at++; at < newline - 1 && *number >= 0; at++)
        *number = *at >= '0' && *at <= '9' && *number < MAX_NUMBER ? *number * 10 + *at - '0' : -1;
    return newline + 1;
}

static bool is_named(const char *name, const char *word, size_t length) {
    return length == strlen(name) && memcmp(word, name, length) == 0;
}

long take_command(Link *client, const char *bytes, size_t length) {
    const char *at = bytes, *end = bytes + length;
    Ticket ticket = {WRITE, 0};
    long count, size;
    if (!(at = take_number(at, end, '*', &count))) return 0;
    if (count < 1) return -1;
    for (long index = 0; index < count; index++, at += size + 2) {
        if (!(at = take_number(at, end, '$', &size))) return 0;
        if (size < 0) return -1;
        if (size + 2 > end - at) return 0;
        if (index > 0) continue;
        ticket.kind = is_named("GET", at, size) ? READ : is_named("QUEUE.PUBLISH", at, size) ? PUBLISH : WRITE;
        client->is_consumer |= is_named("QUEUE.SUBSCRIBE", at, size);
    }
    if (ticket.kind != READ) ticket.number = propose(bytes, at - bytes);
    put(&client->tickets, &ticket, sizeof ticket);
    return at - bytes;
}

// The messages of one turn go to one consumer, and those of the next to another.
static void deliver(int messages) {
    static int consumer;
    for (int tries = 0; tries < link_count && messages > 0; tries++) {
        consumer = (consumer + 1) % link_count;
        for (; links[consumer].is_consumer && messages > 0; messages--) PUT_TEXT(&links[consumer].output, MESSAGE);
    }
}

void answer_clients(void) {
    int published = 0;
    for (Link *client = links + NODES; client < links + link_count; client++) {
        size_t done = 0;
        for (; done < client->tickets.length; done += sizeof(Ticket)) {
            Ticket *ticket = (Ticket *)(client->tickets.bytes + done);
            if (!is_committed(ticket->number)) break;
            if (ticket->kind == READ) PUT_TEXT(&client->output, VALUE);
            else PUT_TEXT(&client->output, "+OK\r\n");
            published += ticket->kind == PUBLISH;
        }
        drop(&client->tickets, done);
    }
    deliver(published);
}
