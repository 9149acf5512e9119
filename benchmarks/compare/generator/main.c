// SPDX-License-Identifier: Apache-2.0
//
// Usage: generator PROTOCOL DEPTH STEPS ONCE WARMUP SECONDS
//
// An operation consists of STEPS requests, and each connection keeps DEPTH requests in flight. If ONCE is 1, no request
// is repeated, so the run may end early. Standard input has the number of connections and, for each, an inherited
// socket, the number of its requests, and each request after its length. These numbers have 32 bits in the machine's
// byte order. The result is printed as JSON.
#include "generator.h"

#include <err.h>
#include <inttypes.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>

// Latencies are counted in 64 buckets for each power of two, so a percentile is less than 2 % too low.
enum { SUB_BUCKETS = 64, BUCKETS = 64 * SUB_BUCKETS, MAX_EVENTS = 256, SILENCE_SECONDS = 30 };

static Reader *reader;
static bool is_once;
static uint64_t depth, steps, now, start, end;
static uint64_t in_flight, all_operations, all_deliveries, operations, deliveries, latencies[BUCKETS];

static uint64_t nanoseconds(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * UINT64_C(1000000000) + time.tv_nsec;
}

static int bucket_of(uint64_t latency) {
    int shift = latency < SUB_BUCKETS ? 0 : __builtin_clzll(SUB_BUCKETS) - __builtin_clzll(latency);
    return shift * SUB_BUCKETS + (int)(latency >> shift);
}

static uint64_t latency_of(int bucket) {
    int shift = bucket < SUB_BUCKETS ? 0 : bucket / SUB_BUCKETS - 1;
    return (uint64_t)(bucket - shift * SUB_BUCKETS) << shift;
}

static bool is_measuring(void) { return now >= start && now < end; }

void refused(const char *frame, size_t length) {
    fputs("The server gave an answer that is no success: ", stderr);
    for (size_t at = 0; at < length && at < 300; at++) fputc(frame[at] >= ' ' ? frame[at] : ' ', stderr);
    exit(1);
}

char *append(Connection *connection, const void *bytes, size_t length) {
    Bytes *output = &connection->output;
    if (length > BUFFER_BYTES - output->length) errx(1, "The requests in flight exceed the buffer.");
    output->length += length;
    return memcpy(output->bytes + output->length - length, bytes, length);
}

void count_answer(Connection *connection) {
    if (connection->answered == connection->sent) errx(1, "The server answered a request that was not sent.");
    if (++connection->replies < connection->requests[connection->answered % connection->request_count].replies) return;
    connection->replies = 0;
    in_flight--;
    if (++connection->answered % steps != 0) return;
    all_operations++;
    if (!is_measuring()) return;
    operations++;
    latencies[bucket_of(now - connection->began[(connection->answered - steps) % MAX_DEPTH])]++;
}

void count_delivery(void) {
    all_deliveries++;
    deliveries += is_measuring();
}

static void send_requests(Connection *connection) {
    while (connection->request_count > 0 && connection->sent - connection->answered < depth) {
        // An operation that has begun is finished after the end, so that no lock stays held.
        if (now >= end && connection->sent % steps == 0) break;
        if (is_once && connection->sent == connection->request_count) break;
        Bytes request = connection->requests[connection->sent % connection->request_count].text;
        char *copy = append(connection, request.bytes, request.length);
        if (reader == read_grpc) number_stream(connection, copy, request.length);
        connection->began[connection->sent++ % MAX_DEPTH] = now;
        in_flight++;
    }
    // Only a large value makes a send wait, and the server then has no answer for this connection.
    ssize_t length = connection->output.length;
    if (length > 0 && send(connection->socket, connection->output.bytes, length, MSG_NOSIGNAL) != length)
        err(1, "The server does not take the requests");
    connection->output.length = 0;
}

static void read_answers(Connection *connection) {
    Bytes *input = &connection->input;
    if (input->length == BUFFER_BYTES) errx(1, "An answer exceeds the buffer.");
    ssize_t count = recv(connection->socket, input->bytes + input->length, BUFFER_BYTES - input->length, 0);
    if (count <= 0) errx(1, "The server closed a connection.");
    input->length += count;
    now = nanoseconds(CLOCK_MONOTONIC);
    size_t used = 0, frame;
    while ((frame = reader(connection, input->bytes + used, input->length - used)) > 0) used += frame;
    input->length -= used;
    memmove(input->bytes, input->bytes + used, input->length);
}

// The byte after the last stays zero, which stops the functions that parse numbers.
static void *allocate(size_t bytes) {
    void *memory = calloc(bytes + 1, 1);
    if (!memory) errx(1, "There is not enough memory.");
    return memory;
}

static void *read_input(void *into, size_t length) {
    if (fread(into, 1, length, stdin) != length) errx(1, "The description of the load is incomplete.");
    return into;
}

static uint32_t read_number(void) { return *(uint32_t *)read_input(&(uint32_t){0}, sizeof(uint32_t)); }

static void read_connection(Connection *connection) {
    connection->socket = read_number();
    connection->request_count = read_number();
    connection->requests = allocate(connection->request_count * sizeof(Request));
    for (size_t index = 0; index < connection->request_count; index++) {
        size_t length = read_number();
        Bytes text = {length, read_input(allocate(length), length)};
        connection->requests[index] = (Request){text, reader == read_resp ? count_commands(text) : 1};
    }
    connection->input.bytes = allocate(BUFFER_BYTES);
    connection->output.bytes = allocate(BUFFER_BYTES);
}

static void print_result(double seconds, double used) {
    printf("{\"operations\": %" PRIu64 ", \"all_operations\": %" PRIu64, operations, all_operations);
    printf(", \"deliveries\": %" PRIu64 ", \"all_deliveries\": %" PRIu64, deliveries, all_deliveries);
    printf(", \"seconds\": %.9f, \"busy\": %.3f, \"latencies\": [[0, 0]", seconds, used / seconds);
    for (int bucket = 0; bucket < BUCKETS; bucket++)
        if (latencies[bucket] > 0) printf(", [%" PRIu64 ", %" PRIu64 "]", latency_of(bucket), latencies[bucket]);
    puts("]}");
}

static Reader *reader_of(const char *protocol) {
    if (strcmp(protocol, "resp") == 0) return read_resp;
    if (strcmp(protocol, "http") == 0) return read_http;
    if (strcmp(protocol, "grpc") == 0) return read_grpc;
    if (strcmp(protocol, "nats") == 0) return read_nats;
    if (strcmp(protocol, "amqp") == 0) return read_amqp;
    errx(2, "The protocol %s is not known.", protocol);
}

int main(int count, char **arguments) {
    if (count != 7) errx(2, "Usage: generator PROTOCOL DEPTH STEPS ONCE WARMUP SECONDS");
    reader = reader_of(arguments[1]);
    depth = atoi(arguments[2]);
    steps = atoi(arguments[3]);
    is_once = atoi(arguments[4]);
    if (depth < 1 || steps < 1 || depth + steps > MAX_DEPTH) errx(2, "DEPTH or STEPS is out of range.");

    size_t connection_count = read_number();
    Connection *connections = allocate(connection_count * sizeof(Connection));
    int poller = epoll_create1(0);
    for (size_t index = 0; index < connection_count; index++) {
        read_connection(&connections[index]);
        struct epoll_event event = {EPOLLIN, {.ptr = &connections[index]}};
        if (epoll_ctl(poller, EPOLL_CTL_ADD, connections[index].socket, &event)) err(1, "A socket cannot be watched");
    }

    uint64_t began = now = nanoseconds(CLOCK_MONOTONIC), used_before = nanoseconds(CLOCK_PROCESS_CPUTIME_ID);
    start = began + (uint64_t)(atof(arguments[5]) * 1e9);
    end = start + (uint64_t)(atof(arguments[6]) * 1e9);
    for (size_t index = 0; index < connection_count; index++) send_requests(&connections[index]);
    while (in_flight > 0) {
        struct epoll_event events[MAX_EVENTS];
        int ready = epoll_wait(poller, events, MAX_EVENTS, SILENCE_SECONDS * 1000);
        if (ready == 0) errx(1, "The server did not answer for %d s.", SILENCE_SECONDS);
        for (int index = 0; index < ready; index++) {
            read_answers(events[index].data.ptr);
            send_requests(events[index].data.ptr);
        }
    }
    print_result((now - began) / 1e9, (nanoseconds(CLOCK_PROCESS_CPUTIME_ID) - used_before) / 1e9);
}
