// from_chars() that takes float and double, too. Apple's libc++ has that only since macOS 26, so a build with it
// uses fast_float. Do not use the value after an error: fast_float changes it if the number is out of range.
#pragma once

#include <charconv>

#ifdef OTTLA_FAST_FLOAT
#include <fast_float/fast_float.h>
#endif

namespace ottla::reals {

#ifdef OTTLA_FAST_FLOAT
using fast_float::from_chars;
#else
using std::from_chars;
#endif

}  // namespace ottla::reals
