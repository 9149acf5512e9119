// SPDX-License-Identifier: Apache-2.0
//
// The load generator sends prepared requests over open connections and times the answers. It is written in C so that
// it leaves as much of the processor as it can to the servers. Everything that is not timed is left to Python.
#pragma once
#define _GNU_SOURCE
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BUFFER_BYTES = 1 << 24, MAX_DEPTH = 256 };

typedef struct {
    size_t length;
    char *bytes;
} Bytes;

typedef struct {
    Bytes text;
    uint64_t replies;
} Request;

// How far a RESP frame has been read, so that a long one is read only once.
typedef struct {
    size_t used;
    long missing;
} Progress;

typedef struct {
    int socket;
    // The requests are sent in a circle. A consumer has none, and only acknowledges what is pushed to it.
    Request *requests;
    size_t request_count;
    uint64_t sent, answered;
    uint64_t began[MAX_DEPTH];
    Bytes input, output;
    // The replies that have arrived to the oldest request in flight.
    uint64_t replies;
    Progress progress;
    // The gRPC calls that have a message and have not ended. One that ends without a message has failed.
    uint64_t messages;
} Connection;

// A reader handles the first frame of the input and returns its length, or 0 if it is incomplete.
typedef size_t Reader(Connection *connection, const char *input, size_t length);
Reader read_resp, read_http, read_grpc, read_nats, read_amqp;

// Returns how many RESP commands a request consists of.
uint64_t count_commands(Bytes request);
// Gives the frames of a gRPC request the id of the connection's next stream.
void number_stream(const Connection *connection, char *frames, size_t length);

// Adds bytes to the connection's output and returns where they stand.
char *append(Connection *connection, const void *bytes, size_t length);
void count_answer(Connection *connection);
void count_delivery(void);
// Ends the program, because a rate that includes refusals means nothing.
_Noreturn void refused(const char *frame, size_t length);
