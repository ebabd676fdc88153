"""Where the package keeps the C library, its headers and the program."""

import pathlib

_PACKAGE = pathlib.Path(__file__).parents[1]

PROGRAM = _PACKAGE / "bin" / "ottla"


def get_include() -> str:
    """Returns the directory that a compiler needs for `#include <ottla/ottla.h>` and `<ottla/ottla.hpp>`.

    >>> import os
    >>> sorted(os.listdir(os.path.join(ottla.get_include(), "ottla")))
    ['error_codes.h', 'ottla.h', 'ottla.hpp']
    """
    return str(_PACKAGE / "include")


def get_library() -> str:
    """Returns the path of the C library that the package itself uses, for a linker or another language's loader.

    The file has a version in its name, so give the linker this path instead of `-lottla`. A linked program needs the
    file's directory on its search path for libraries.

    >>> import ctypes
    >>> ctypes.CDLL(ottla.get_library()).ottla_version_number() > 0
    True
    """
    (library,) = _PACKAGE.glob("libottla.*")
    return str(library)
