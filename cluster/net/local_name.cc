#include "cluster/net/local_name.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <utility>

namespace ottla {
namespace {

constexpr int kLocalNameBacklog = 64;
constexpr size_t kLocalNameTextSizeMax = 1024;
constexpr timeval kLocalNameTimeout{10, 0};

// `call` is bind() or connect().
bool call_with_abstract_name(int (*call)(int, const sockaddr*, socklen_t), const FileDescriptor& socket,
                             const std::string& name) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (name.size() >= sizeof(address.sun_path)) return false;
  name.copy(address.sun_path + 1, name.size());
  return call(socket.number(), reinterpret_cast<const sockaddr*>(&address),
              static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size())) == 0;
}

}  // namespace

std::unique_ptr<LocalName> LocalName::publish(Loop& loop, const std::string& name, std::string text) {
  FileDescriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket.is_open() || !call_with_abstract_name(::bind, socket, name)) return nullptr;
  if (::listen(socket.number(), kLocalNameBacklog) != 0) return nullptr;
  return std::unique_ptr<LocalName>(new LocalName(loop, std::move(socket), std::move(text)));
}

LocalName::LocalName(Loop& loop, FileDescriptor socket, std::string text)
    : socket_(std::move(socket)),
      text_(std::move(text)),
      observer_(loop.port(), socket_.number(), kj::UnixEventPort::FdObserver::OBSERVE_READ),
      serving_(serve().eagerlyEvaluate(nullptr)) {}

// A connection that arrives meanwhile causes another event.
kj::Promise<void> LocalName::serve() {
  for (int count = 0; count <= kLocalNameBacklog; ++count) {
    const FileDescriptor caller(::accept4(socket_.number(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!caller.is_open()) break;
    (void)::send(caller.number(), text_.data(), text_.size(), MSG_NOSIGNAL);
  }
  return observer_.whenBecomesReadable().then([this] { return serve(); });
}

std::optional<std::string> LocalName::find(const std::string& name) {
  const FileDescriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) return std::nullopt;
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
    (void)::setsockopt(socket.number(), SOL_SOCKET, option, &kLocalNameTimeout, sizeof(kLocalNameTimeout));
  if (!call_with_abstract_name(::connect, socket, name)) return std::nullopt;
  ucred owner{};
  socklen_t owner_size = sizeof(owner);
  if (::getsockopt(socket.number(), SOL_SOCKET, SO_PEERCRED, &owner, &owner_size) != 0) return std::nullopt;
  if (owner.uid != 0 && owner.uid != ::geteuid()) return std::nullopt;
  std::string text(kLocalNameTextSizeMax, '\0');
  const ssize_t size = ::recv(socket.number(), text.data(), text.size(), MSG_WAITALL);
  if (size < 0) return std::nullopt;
  text.resize(static_cast<size_t>(size));
  return text;
}

}  // namespace ottla
