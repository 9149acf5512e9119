// SPDX-License-Identifier: Apache-2.0
//
// These readers understand as much of RESP, HTTP and NATS' protocol as the loads need.
#include "generator.h"

static void append_text(Connection *connection, const char *text) { append(connection, text, strlen(text)); }

// Returns what follows the text in the input, or NULL if the text is not there.
static const char *after(const char *text, const char *input, size_t length) {
    const char *found = memmem(input, length, text, strlen(text));
    return found ? found + strlen(text) : NULL;
}

static size_t resp_length(Progress *progress, const char *input, size_t length) {
    if (progress->used == 0) progress->missing = 1;
    for (; progress->missing > 0; progress->missing--) {
        const char *line = input + progress->used, *newline = memchr(line, '\n', length - progress->used);
        if (!newline) return 0;
        long count = strchr("$*>%", *line) ? atol(line + 1) : -1;
        size_t next = newline + 1 - input + (*line == '$' && count >= 0 ? count + 2 : 0);
        if (next > length) return 0;
        progress->used = next;
        if (*line != '$' && count > 0) progress->missing += *line == '%' ? 2 * count : count;
    }
    size_t frame = progress->used;
    progress->used = 0;
    return frame;
}

uint64_t count_commands(Bytes request) {
    uint64_t count = 0;
    for (size_t used = 0, frame; (frame = resp_length(&(Progress){0}, request.bytes + used, request.length - used));
         used += frame)
        count++;
    return count;
}

static void append_resp_value(Connection *connection, const char *name, const char *frame, size_t length) {
    const char *value = after(name, frame, length);
    if (!value) refused(frame, length);
    append(connection, value, resp_length(&(Progress){0}, value, frame + length - value));
}

size_t read_resp(Connection *connection, const char *input, size_t length) {
    size_t frame = resp_length(&connection->progress, input, length);
    if (frame == 0) return 0;
    // Null stands for a lock that was not granted or a key that is missing.
    if (input[0] == '-' || input[0] == '_' || (input[0] != ':' && input[1] == '-')) refused(input, frame);
    if (input[0] == '>') {
        append_text(connection, "*3\r\n$9\r\nQUEUE.ACK\r\n");
        append_resp_value(connection, "queue-message\r\n", input, frame);
        append_resp_value(connection, "receipt\r\n", input, frame);
        count_delivery();
    } else if (connection->request_count > 0) {
        count_answer(connection);
    }
    return frame;
}

size_t read_http(Connection *connection, const char *input, size_t length) {
    const char *body = after("\r\n\r\n", input, length);
    if (!body) return 0;
    const char *size = after("Content-Length: ", input, body - input);
    if (!size || strncmp(input, "HTTP/1.1 200", 12) != 0) refused(input, length);
    size_t frame = body - input + atol(size);
    if (frame > length) return 0;
    count_answer(connection);
    return frame;
}

size_t read_nats(Connection *connection, const char *input, size_t length) {
    const char *body = after("\r\n", input, length);
    if (!body) return 0;
    size_t line = body - input;
    if (strncmp(input, "MSG ", 4) != 0) {
        if (strncmp(input, "PING", 4) == 0) append_text(connection, "PONG\r\n");
        else if (strncmp(input, "INFO", 4) != 0) refused(input, length);
        return line;
    }
    // The line is `MSG subject subscription [reply-subject] size`.
    const char *size = memrchr(input, ' ', line);
    size_t frame = line + atol(size) + 2;
    if (frame > length) return 0;
    if (connection->request_count > 0) {
        if (after("\"error\"", input, frame) || !after("\"seq\"", input, frame)) refused(input, frame);
        count_answer(connection);
    } else {
        const char *subject = memmem(input, line, "$JS.ACK.", 8);
        if (!subject) refused(input, frame);
        append_text(connection, "PUB ");
        append(connection, subject, size - subject);
        append_text(connection, " 4\r\n+ACK\r\n");
        count_delivery();
    }
    return frame;
}
