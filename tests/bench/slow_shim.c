// Slows the network or the disks of a benchmark on loopback, without privileges:
//
//   gcc -O2 -shared -fPIC -o /tmp/slow.so tests/bench/slow_shim.c
//   LD_PRELOAD=/tmp/slow.so SLOW_LINK_MS=5 SLOW_SYNC_MS=20 carillon bench steady ...
//
// SLOW_SYNC_MS: each fsync and fdatasync of carillond takes so much longer.
// SLOW_LINK_MS: all bytes that any other program sends over TCP arrive so much later. Threads of
// the program relay them, so the delay meets the windows of our protocols, but not those of TCP.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { kPieceBytes = 1 << 18, kSecondNs = 1000000000 };

struct Piece {
  struct timespec due;
  ssize_t size;
  char bytes[kPieceBytes];
};

struct Link {
  int client, server;
  int queue[2];  // a pipe of pointers to pieces
};

static long sync_ms, link_ms;

__attribute__((constructor)) static void Configure(void) {
  const int is_node = strcmp(program_invocation_short_name, "carillond") == 0;
  const char* value = getenv(is_node ? "SLOW_SYNC_MS" : "SLOW_LINK_MS");
  if (value != NULL) *(is_node ? &sync_ms : &link_ms) = atol(value);
}

static int SyncSlowly(long call, int fd) {
  if (sync_ms > 0) usleep(sync_ms * 1000);
  return syscall(call, fd);
}
int fsync(int fd) { return SyncSlowly(SYS_fsync, fd); }
int fdatasync(int fd) { return SyncSlowly(SYS_fdatasync, fd); }

static void* SendWhenDue(void* argument) {
  const struct Link* link = argument;
  for (struct Piece* piece; read(link->queue[0], &piece, sizeof piece) > 0; free(piece)) {
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &piece->due, NULL);
    send(link->server, piece->bytes, piece->size, 0);
  }
  shutdown(link->server, SHUT_RDWR);
  return NULL;
}

static void* PassAnswers(void* argument) {
  const struct Link* link = argument;
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) abort();
  fcntl(ends[1], F_SETPIPE_SZ, kPieceBytes);
  for (ssize_t size; (size = splice(link->server, NULL, ends[1], NULL, kPieceBytes, 0)) > 0;) {
    if (splice(ends[0], NULL, link->client, NULL, size, 0) != size) break;
  }
  shutdown(link->client, SHUT_RDWR);
  close(ends[0]);
  close(ends[1]);
  return NULL;
}

static void* Relay(void* argument) {
  struct Link* link = argument;
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, NULL);
  pthread_t sender, answers;
  if (pipe2(link->queue, O_CLOEXEC) != 0 || pthread_create(&sender, NULL, SendWhenDue, link) != 0 ||
      pthread_create(&answers, NULL, PassAnswers, link) != 0) {
    abort();
  }
  struct Piece* piece = malloc(sizeof *piece);
  while ((piece->size = read(link->client, piece->bytes, kPieceBytes)) > 0) {
    clock_gettime(CLOCK_MONOTONIC, &piece->due);
    const long ns = piece->due.tv_nsec + link_ms * 1000000;
    piece->due = (struct timespec){piece->due.tv_sec + ns / kSecondNs, ns % kSecondNs};
    if (write(link->queue[1], &piece, sizeof piece) < 0) abort();
    piece = malloc(sizeof *piece);
  }
  free(piece);
  close(link->queue[1]);
  pthread_join(sender, NULL);
  pthread_join(answers, NULL);
  close(link->queue[0]);
  close(link->client);
  close(link->server);
  free(link);
  return NULL;
}

int connect(int fd, const struct sockaddr* address, socklen_t size) {
  int protocol = 0;
  getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &(socklen_t){sizeof protocol});
  if (link_ms == 0 || protocol != IPPROTO_TCP) return syscall(SYS_connect, fd, address, size);
  const int server = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (syscall(SYS_connect, server, address, size) != 0) {
    close(server);
    return -1;
  }
  // The caller's socket connects to another port of the same address instead.
  struct sockaddr_in6 near = {0};
  memcpy(&near, address, size < sizeof near ? size : sizeof near);
  near.sin6_port = 0;  // IPv4 has its port at the same offset
  const int listener = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (bind(listener, &near, size) != 0 || listen(listener, 1) != 0 ||
      getsockname(listener, &near, &size) != 0 ||
      (syscall(SYS_connect, fd, &near, size) != 0 && errno != EINPROGRESS)) {
    abort();
  }
  struct Link* link = malloc(sizeof *link);
  *link = (struct Link){.client = accept4(listener, NULL, NULL, SOCK_CLOEXEC), .server = server};
  close(listener);
  setsockopt(link->client, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  setsockopt(link->server, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  pthread_t relay;
  if (pthread_create(&relay, NULL, Relay, link) != 0) abort();
  pthread_detach(relay);
  return 0;
}
