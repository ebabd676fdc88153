"""Tests that error_codes.py matches the library's table of codes. It is a file so that editors and type checkers
can read it.

To regenerate it:  make docs-update
"""

import pathlib
import pickle

import ottla
import pytest
import suite
from ottla import _native
from ottla.errors import error_of

PAGE = pathlib.Path(__file__).parents[2] / "python" / "ottla" / "_common" / "error_codes.py"


HEAD = '''\
"""The error codes: Kafka's from -1 up, Ottla's own below.

bindings-tests/python/codes_test.py generates this file from the library's table.
"""

import enum


class ErrorCode(enum.IntEnum):
    """The code of an `ottla.Error`.

    >>> ottla.ErrorCode(3).name
    'UNKNOWN_TOPIC_OR_PARTITION'
    """

'''


def render():
    lines = []
    for code, name, description, *_ in _native.codes():
        lines += [f"    # {description}", f"    {name} = {code}"]
    return HEAD + "\n".join(lines) + "\n"


def test_the_module_matches_the_table():
    if suite.options.update:
        PAGE.write_text(render(), encoding="utf-8")
    assert PAGE.read_text(encoding="utf-8") == render()


def test_the_package_has_every_code():
    table = {name: code for code, name, *_ in _native.codes()}
    assert len(table) > 100
    assert {code.name: code.value for code in ottla.ErrorCode} == table


def test_every_code_has_an_exception_with_its_predicates():
    classes = set()
    for code, name, _, retriable, fatal, abortable in _native.codes():
        error = error_of(code, "text", retriable, fatal, abortable)
        assert isinstance(error, ottla.Error)
        assert (error.code, error.name, error.message) == (code, name, "text")
        assert (error.retriable, error.fatal, error.abortable) == (retriable, fatal, abortable)
        assert str(error) == f"{name}: text"
        classes.add(type(error))
    assert classes == {
        ottla.Error,
        ottla.SettingError,
        ottla.InUseError,
        ottla.ClosedError,
        ottla.TimedOutError,
        ottla.NotConnectedError,
        ottla.UnknownTopicError,
        ottla.TopicExistsError,
        ottla.FencedError,
    }


def test_predicates_are_those_of_kafka():
    table = {name: rest for _, name, _, *rest in _native.codes()}
    assert table["NOT_ENOUGH_REPLICAS"] == [True, False, False]
    assert table["PRODUCER_FENCED"][1] is True
    assert table["OFFSET_OUT_OF_RANGE"] == [False, False, False]


def test_an_exception_can_be_pickled():
    error = error_of(ottla.ErrorCode.ADDRESS_IN_USE, "127.0.0.1:1 is taken", True)
    copy = pickle.loads(pickle.dumps(error))
    assert type(copy) is ottla.InUseError
    assert (copy.code, copy.message, copy.retriable, copy.fatal) == (error.code, error.message, True, False)
    assert repr(copy) == "<ottla.InUseError ADDRESS_IN_USE (-115), retriable: 127.0.0.1:1 is taken>"


def test_a_setting_error_is_a_value_error():
    with pytest.raises(ValueError, match="UNKNOWN_SETTING"):
        raise error_of(ottla.ErrorCode.UNKNOWN_SETTING, "no such setting")
