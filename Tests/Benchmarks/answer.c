// The least that a server can cost: every request gets the same reply, and nothing is decoded, stored or synced.
// What the kernel and the load generator allow for that is the limit of every figure of a member.
//
// A connection speaks gRPC over HTTP/2 or, if it does not begin with the preface, HTTP/1.1 with Content-Length. The reply is REPLY_BYTES
// zeros. This is for h2load and wrk only: the server ignores the client's flow-control windows (h2load's are 1 GiB), and its sends block.
//
// usage: answer PORT REPLY_BYTES   (on 127.0.0.1; prints a line once it listens)
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { DATA = 0, HEADERS = 1, SETTINGS = 4, PING = 6, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
enum { FRAME_HEADER_BYTES = 9, MAX_FRAME_BYTES = 16384, WINDOW_BYTES = 1 << 30, MAX_REPLY_BYTES = 64 << 20 };
// An HTTP/1.1 request that does not fit closes its connection.
enum { INPUT_BYTES = 128 << 10 };
static const char PREFACE[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

typedef struct {
  int socket;
  bool is_http2, has_replied;
  uint32_t window_used;
  size_t length;
  uint8_t input[INPUT_BYTES];
} Connection;

// The gRPC message: a prefix of five bytes, then the reply.
static uint8_t *message;
static size_t reply_bytes;
// The replies to one read leave in one send.
static uint8_t output[256 << 10];
static size_t output_length;

// After a failed send, the next read closes the connection.
static void flush(Connection *connection) {
  if (output_length) send(connection->socket, output, output_length, MSG_NOSIGNAL);
  output_length = 0;
}

static void append(Connection *connection, const void *bytes, size_t length) {
  if (output_length + length > sizeof output) flush(connection);
  if (length > sizeof output) {
    send(connection->socket, bytes, length, MSG_NOSIGNAL);
    return;
  }
  memcpy(output + output_length, bytes, length);
  output_length += length;
}

static void frame(Connection *connection, uint8_t type, uint8_t flags, uint32_t stream, const void *payload, size_t length) {
  uint8_t header[] = {length >> 16, length >> 8, length, type, flags, stream >> 24, stream >> 16, stream >> 8, stream};
  append(connection, header, sizeof header);
  append(connection, payload, length);
}

static void open_window(Connection *connection, uint32_t bytes) {
  uint32_t increment = htonl(bytes);
  frame(connection, WINDOW_UPDATE, 0, 0, &increment, sizeof increment);
}

// The first reply adds content-type and grpc-status to the client's HPACK table, and later replies refer to these entries.
static void reply(Connection *connection, uint32_t stream) {
  const char *headers = connection->has_replied ? "\x88\xbf" : "\x88\x5f\x10" "application/grpc";
  const char *trailers = connection->has_replied ? "\xbe" : "\x40\x0b" "grpc-status" "\x01" "0";
  connection->has_replied = true;
  frame(connection, HEADERS, END_HEADERS, stream, headers, strlen(headers));
  for (size_t sent = 0, total = 5 + reply_bytes; sent < total; sent += MAX_FRAME_BYTES)
    frame(connection, DATA, 0, stream, message + sent, total - sent < MAX_FRAME_BYTES ? total - sent : MAX_FRAME_BYTES);
  frame(connection, HEADERS, END_HEADERS | END_STREAM, stream, trailers, strlen(trailers));
}

// Each `take_` function returns the bytes that it consumed, or 0 if its input is incomplete.
static size_t take_frame(Connection *connection, const uint8_t *bytes, size_t available) {
  if (available < FRAME_HEADER_BYTES) return 0;
  size_t length = bytes[0] << 16 | bytes[1] << 8 | bytes[2];
  if (available < FRAME_HEADER_BYTES + length) return 0;
  uint8_t type = bytes[3], flags = bytes[4];
  uint32_t stream = (bytes[5] & 0x7f) << 24 | bytes[6] << 16 | bytes[7] << 8 | bytes[8];
  if (type == DATA && (connection->window_used += length) > WINDOW_BYTES / 2) {
    open_window(connection, connection->window_used);
    connection->window_used = 0;
  }
  if ((type == DATA || type == HEADERS) && flags & END_STREAM) reply(connection, stream);
  if ((type == SETTINGS || type == PING) && !(flags & ACK))
    frame(connection, type, ACK, 0, bytes + FRAME_HEADER_BYTES, type == PING ? length : 0);
  return FRAME_HEADER_BYTES + length;
}

static size_t take_preface(Connection *connection, size_t available) {
  if (available < sizeof PREFACE - 1) return 0;
  const uint8_t initial_window[] = {0, 4, WINDOW_BYTES >> 24, 0, 0, 0};
  frame(connection, SETTINGS, 0, 0, initial_window, sizeof initial_window);
  open_window(connection, WINDOW_BYTES);
  connection->is_http2 = true;
  return sizeof PREFACE - 1;
}

static size_t take_http1(Connection *connection, const uint8_t *bytes, size_t available) {
  const uint8_t *end = memmem(bytes, available, "\r\n\r\n", 4);
  if (!end) return 0;
  size_t head_bytes = end + 4 - bytes, body_bytes = 0;
  for (const uint8_t *line = bytes; (line = memchr(line, '\n', end - line)); line++)
    if (!strncasecmp((const char *)line, "\ncontent-length:", 16)) body_bytes = strtoul((const char *)line + 16, 0, 10);
  if (body_bytes > available - head_bytes) return 0;
  char head[64];
  append(connection, head, sprintf(head, "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n", reply_bytes));
  append(connection, message + 5, reply_bytes);
  return head_bytes + body_bytes;
}

static size_t take_next(Connection *connection, const uint8_t *bytes, size_t available) {
  if (connection->is_http2) return take_frame(connection, bytes, available);
  if (available >= 4 && !memcmp(bytes, PREFACE, 4)) return take_preface(connection, available);
  return take_http1(connection, bytes, available);
}

static void serve(Connection *connection) {
  ssize_t received = recv(connection->socket, connection->input + connection->length, INPUT_BYTES - connection->length, 0);
  if (received <= 0) {
    close(connection->socket);
    free(connection);
    return;
  }
  size_t length = connection->length + received, used = 0, taken;
  while ((taken = take_next(connection, connection->input + used, length - used))) used += taken;
  connection->length = length - used;
  memmove(connection->input, connection->input + used, connection->length);
  flush(connection);
}

static void admit(int queue, int listener) {
  Connection *connection = calloc(1, sizeof *connection);
  if (!connection || (connection->socket = accept(listener, 0, 0)) < 0) perror("accept"), exit(1);
  setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  epoll_ctl(queue, EPOLL_CTL_ADD, connection->socket, &(struct epoll_event){.events = EPOLLIN, .data.ptr = connection});
}

int main(int count, char **arguments) {
  if (count != 3 || (reply_bytes = strtoul(arguments[2], 0, 10)) > MAX_REPLY_BYTES || !(message = calloc(1, 5 + reply_bytes)))
    return fputs("usage: answer PORT REPLY_BYTES (at most 64 MiB)\n", stderr), 2;
  memcpy(message + 1, &(uint32_t){htonl(reply_bytes)}, 4);
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[1])), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  int listener = socket(AF_INET, SOCK_STREAM, 0), queue = epoll_create1(0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 1024)) return perror("listen"), 1;
  epoll_ctl(queue, EPOLL_CTL_ADD, listener, &(struct epoll_event){.events = EPOLLIN});
  puts("listening");
  fflush(stdout);
  for (;;) {
    struct epoll_event events[256];
    int ready = epoll_wait(queue, events, 256, -1);
    for (int i = 0; i < ready; i++) {
      if (events[i].data.ptr) serve(events[i].data.ptr);
      else admit(queue, listener);
    }
  }
}
