// Divides the slots and the memory for waiting requests among users. A user gets more only while it holds less than
// what is still free, so no user can take everything. A large request counts as at most half of the memory, so a user
// can still have one such request.
#pragma once

#include <map>
#include <string>

namespace ottla {

class UserShares {
  struct Use {
    size_t count = 0;
    size_t size = 0;
  };
  using Users = std::map<std::string, Use>;

 public:
  // A Place is one request's reservation. It must not outlive its UserShares.
  class Place {
   public:
    Place() = default;
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;
    ~Place() { leave(); }

    // Makes the reservation, or changes its user or its size. If there is no room, it releases any earlier reservation
    // and returns false.
    [[nodiscard]] bool take(UserShares& shares, const std::string& user, size_t size);

   private:
    void leave();

    UserShares* shares_ = nullptr;
    Users::iterator user_;
    size_t size_ = 0;
  };

  explicit UserShares(size_t size_max) : size_max_(size_max) {}
  // Whether a request of this size is too large to ever be admitted.
  [[nodiscard]] bool is_too_large(size_t size) const { return size > 2 * size_max_; }
  [[nodiscard]] size_t memory_size() const { return memory_size_; }

 private:
  const size_t size_max_;
  Users users_;
  Use total_;
  size_t memory_size_ = 0;
};

}  // namespace ottla
