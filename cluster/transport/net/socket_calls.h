// The calls on sockets that differ between Linux and macOS, as core/foundation/os/system.h has those on files. If they fail, errno
// says why.
#pragma once

#include <sys/socket.h>
#include <sys/uio.h>

#include <cstdint>
#include <span>

#include "core/foundation/base/time.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla::os {

// These sockets do not block, and are closed by exec().
FileDescriptor open_socket(int family, int type);
FileDescriptor accept_socket(int listening, sockaddr* from, socklen_t* size);

// These raise no SIGPIPE, and fail with EAGAIN while the socket connects. If more follows, the bytes may wait for it, so
// that they leave in full packets.
int64_t send_bytes(int socket, const void* bytes, size_t size, bool more_follows = false);
int64_t send_parts(int socket, std::span<iovec> parts, bool more_follows);
// Sends without a copy in this process; ENOSYS if the system cannot. It may raise SIGPIPE in this thread.
int64_t send_file(int socket, int file, int64_t position, size_t size);
// Discards the signals that send_file() has raised in this thread, which has blocked them.
void discard_pending_sigpipe();

// Breaks the connection when the other side has acknowledged neither data nor a keepalive for so long.
void set_tcp_timeout(int socket, Duration timeout);
void set_socket_option(int socket, int level, int name, int value);

}  // namespace ottla::os
