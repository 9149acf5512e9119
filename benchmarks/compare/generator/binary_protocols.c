// SPDX-License-Identifier: Apache-2.0
//
// These readers understand as much of gRPC over HTTP/2 (RFC 9113) and of AMQP 0-9-1 as the loads need.
#include "generator.h"

#include <arpa/inet.h>

static uint64_t big_endian(const char *bytes, int count) {
    uint64_t value = 0;
    for (int index = 0; index < count; index++) value = value << 8 | (uint8_t)bytes[index];
    return value;
}

// An HTTP/2 frame begins with its length (3 bytes), type, flags and stream (4 bytes).
enum { H2_TYPE = 3, H2_FLAGS = 4, H2_STREAM = 5, H2_HEADER = 9 };
enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, PING = 6, GOAWAY = 7 };
enum { END_STREAM = 1, ACK = 1 };

void number_stream(const Connection *connection, char *frames, size_t length) {
    // Stream 1 carried the call that opened the connection.
    uint32_t stream = htonl(2 * connection->sent + 3);
    for (size_t at = 0; at < length; at += H2_HEADER + big_endian(frames + at, 3))
        memcpy(frames + at + H2_STREAM, &stream, sizeof stream);
}

size_t read_grpc(Connection *connection, const char *input, size_t length) {
    if (length < H2_HEADER) return 0;
    size_t frame = H2_HEADER + big_endian(input, 3);
    if (frame > length) return 0;
    char type = input[H2_TYPE], flags = input[H2_FLAGS];
    if (type == RST_STREAM || type == GOAWAY) refused(input, frame);
    if (type == PING && !(flags & ACK)) append(connection, input, frame)[H2_FLAGS] = ACK;
    if (type == SETTINGS && !(flags & ACK)) append(connection, (char[H2_HEADER]){0, 0, 0, SETTINGS, ACK}, H2_HEADER);
    if (type == DATA) connection->messages++;
    if (type == HEADERS && (flags & END_STREAM)) {
        if (connection->messages == 0) refused(input, frame);
        connection->messages--;
        count_answer(connection);
    }
    return frame;
}

// An AMQP frame begins with its type, channel (2 bytes) and length (4 bytes), and one byte ends it.
enum { AMQP_LENGTH = 3, AMQP_HEADER = 7, TAG_BYTES = 8 };
enum { METHOD = 1, FRAME_END = 0xce, BASIC_DELIVER = 60 << 16 | 60, BASIC_ACK = 60 << 16 | 80 };

size_t read_amqp(Connection *connection, const char *input, size_t length) {
    if (length < AMQP_HEADER) return 0;
    size_t frame = AMQP_HEADER + big_endian(input + AMQP_LENGTH, 4) + 1;
    if (frame > length) return 0;
    if (input[0] != METHOD) return frame;
    uint64_t method = big_endian(input + AMQP_HEADER, 4);
    const char *fields = input + AMQP_HEADER + 4;
    if (method == BASIC_ACK) {
        bool is_multiple = fields[TAG_BYTES] & 1;
        uint64_t confirmed = is_multiple ? big_endian(fields, TAG_BYTES) : connection->answered + 1;
        while (connection->answered < confirmed) count_answer(connection);
    } else if (method == BASIC_DELIVER) {
        // The delivery's tag follows the consumer's name, and goes into a basic.ack on channel 1.
        static const uint8_t head[] = {METHOD, 0, 1, 0, 0, 0, 13, 0, 60, 0, 80}, tail[] = {0, FRAME_END};
        append(connection, head, sizeof head);
        append(connection, fields + 1 + (uint8_t)fields[0], TAG_BYTES);
        append(connection, tail, sizeof tail);
        count_delivery();
    } else {
        refused(input, frame);
    }
    return frame;
}
