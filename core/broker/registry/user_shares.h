// Divides the places and the memory for waiting requests among users. A user gets more only while it has less than is
// free, so one cannot take all. A large request counts as half of the memory, so a user can have one of them.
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
  // The shares outlive their places.
  class Place {
   public:
    Place() = default;
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;
    ~Place() { leave(); }

    // Takes a place, or changes its user or its size. False: there is no room, and it has no place now.
    [[nodiscard]] bool take(UserShares& shares, const std::string& user, size_t size);

   private:
    void leave();

    UserShares* shares_ = nullptr;
    Users::iterator user_;
    size_t size_ = 0;
  };

  explicit UserShares(size_t size_max) : size_max_(size_max) {}
  // Whether a request of this size never gets a place.
  [[nodiscard]] bool is_too_large(size_t size) const { return size > 2 * size_max_; }
  [[nodiscard]] size_t memory_size() const { return memory_size_; }

 private:
  const size_t size_max_;
  Users users_;
  Use total_;
  size_t memory_size_ = 0;
};

}  // namespace ottla
